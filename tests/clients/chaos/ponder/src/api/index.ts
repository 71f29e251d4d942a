import { Hono } from 'hono';
import { db } from 'ponder:api';
import { log } from 'ponder:schema';

export default new Hono().get('/logs', async (c) => c.json(await db.select().from(log)));
