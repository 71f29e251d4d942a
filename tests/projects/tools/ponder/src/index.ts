import { ponder } from 'ponder:registry';

ponder.on('Box.put()', ({ event }) => console.log(`indexed put(${event.args[0]})`));
