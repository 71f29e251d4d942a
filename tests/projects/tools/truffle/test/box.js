const Box = /** @type {any} */ (globalThis).artifacts.require('Box');
const { rejects, equal } = require('node:assert/strict');

/** @type {any} */ (globalThis).it('stores a value, and refuses a large one', async () => {
  const box = await Box.new();
  await box.put(7);
  equal(Number(await box.content()), 7);
  await rejects(box.put(700), /too large/);
});
