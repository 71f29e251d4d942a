import { onchainTable } from 'ponder';

export const puts = onchainTable('puts', (column) => ({ id: column.text().primaryKey() }));
