import { onchainTable } from 'ponder';

export const log = onchainTable('log', (t) => ({
  id: t.text().primaryKey(),
  blockHash: t.hex().notNull(),
  logIndex: t.integer().notNull(),
}));
