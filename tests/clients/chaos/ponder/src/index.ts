import { ponder } from 'ponder:registry';
import { log } from 'ponder:schema';

ponder.on('Counter:Changed', async ({ event, context }) => {
  await context.db.insert(log).values({ id: event.id, blockHash: event.block.hash, logIndex: event.log.logIndex });
});
