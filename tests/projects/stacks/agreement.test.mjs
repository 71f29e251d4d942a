// Stack traces agree with call trees, storage gets its names, and projects and repetitions are
// found.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { id } from 'ethers';
import { praline, start } from '../../clients/lib/serve.mjs';
import { compile, publicationOf } from '../coverage/build.mjs';
import { startNode, temporary } from '../node.mjs';

const SOURCES = {
  'other/Token.sol': 'contract Token { uint256 other; function take(uint256) internal pure {} }',
  'Helper.sol': `import {Token} from "./other/Token.sol";
    library Helper { function make() internal returns (Token) { return new Token(); } }`,
  'Token.sol': `contract Token {
      uint256[2 ** 3] gap;
      uint256[(1 << 4) / 2] secondGap;
      uint256 limit = 5;
      function take(uint256 amount) internal view {
        require(amount < limit, "limit");
      }
    }`,
  'Shop.sol': `import {Helper} from "./Helper.sol";
    import {Token} from "./Token.sol";
    type Price is uint256;
    using {sub as -} for Price global;
    function sub(Price a, Price b) pure returns (Price) {
      return Price.wrap(Price.unwrap(a) - Price.unwrap(b));
    }
    library Diamond {
      bytes32 constant POSITION = keccak256("shop.storage");
      struct Layout { uint256 count; mapping(uint256 => uint256) paid; }
      function layout() internal pure returns (Layout storage d) {
        bytes32 position = POSITION;
        assembly { d.slot := position }
      }
    }
    contract Shop is Token {
      Price price;
      function operator(uint256 n) external {
        price = price - Price.wrap(n);
      }
      function recursion(uint256 n) external view {
        down(n, 2);
      }
      function down(uint256 n, uint256 depth) internal view {
        if (depth > 0) down(n, depth - 1);
        take(n);
      }
      function pointer(uint256 n) external view {
        run(take, n);
      }
      function run(function(uint256) view step, uint256 n) internal view {
        step(n);
      }
      function namesake(uint256 n) external view {
        take(n);
      }
      function diamond(uint256 n) external view {
        require(Diamond.layout().paid[n] > n, "unpaid");
      }
    }`,
};
const STACKS = {
  operator: ['sub'],
  recursion: ['down', 'down', 'down', 'take'],
  pointer: ['run', 'take'],
  namesake: ['take'],
};
const BUILDS = {
  plain: {},
  optimizer: { optimizer: { enabled: true } },
  viaIR: { optimizer: { enabled: true }, viaIR: true },
};

async function shopOn(t, settings) {
  const output = await compile(
    { file: import.meta.filename, solc: 'solc', created: ['Shop.sol'] },
    SOURCES,
    settings,
  );
  const publication = publicationOf(output, SOURCES);
  const node = await startNode(t, ['--nodes', '1', '--no-artifacts']);
  await node.call('cluster_publish', publication);

  const data = publication.contracts
    .find(({ name }) => name === 'Shop')
    .bytecode.replace(/^(0x)?/, '0x');
  const { contractAddress: to } = await node.call('eth_sendTransactionSync', { data });
  return {
    ...node,
    callOf: (name) => ({ to, data: id(`${name}(uint256)`).slice(0, 10) + '9'.padStart(64, '0') }),
  };
}

for (const [build, settings] of Object.entries(BUILDS)) {
  test(`${build}: a trace has the functions that have failed in the tree`, async (t) => {
    const { call, callOf } = await shopOn(t, settings);
    for (const [name, inner] of Object.entries(STACKS)) {
      const { text, stackTrace } = await call('debug_callTree', callOf(name), 'latest', {
        width: 200,
      });
      const inTree = text.match(/\w+(?=\(.*→ failed)/g) ?? [];
      const inTrace = stackTrace.frames.map((frame) => frame.function).reverse();
      if (build === 'viaIR') {
        // Inlined functions have no row in a tree.
        assert.deepEqual(
          inTree.filter((it) => !inTrace.includes(it)),
          [],
          text,
        );
        assert.equal(inTrace[0], name, text);
      } else {
        assert.deepEqual(inTrace, [name, ...inTree], text);
        if (build === 'plain') assert.deepEqual(inTree, inner, text);
      }
    }

    const explain = async (name) => (await call('debug_stackTrace', callOf(name))).explanation;
    assert.match(await explain('namesake'), /^ +limit +5/m);
    assert.match(await explain('diamond'), /paid\[9\] +0, never set/);
  });
}

test('polled failures are explained once, and evict no other', async (t) => {
  const { call, callOf, program } = await shopOn(t, {});
  const polls = Array.from({ length: 120 }, (_, turn) => (turn % 2 ? 'diamond' : 'pointer'));
  for (const name of ['operator', ...polls]) await assert.rejects(call('eth_call', callOf(name)));

  assert.deepEqual(
    (await call('cluster_failedCalls')).map(({ count }) => count),
    [60, 60, 1],
  );
  await program.until(/RPC request failed/g, 121);
  assert.equal(program.output.match(/Debug: /g).length, 3);
});

test('a repeated call is explained again if a balance has changed its cause', async (t) => {
  const { call } = await startNode(t, ['--nodes', '1', '--no-artifacts']);
  const [payer, recipient] = ['11', '22'].map((byte) => `0x${byte.repeat(20)}`);
  // The payer sends 5 wei, and reverts if that fails. The recipient always reverts.
  await call('anvil_setCode', payer, `0x5f5f5f5f600573${recipient.slice(2)}5af16023575f5ffd5b00`);
  await call('anvil_setCode', recipient, '0x5f5ffd');

  for (const balance of ['0x1', '0x1', '0x2', '0x5', '0x6']) {
    await call('anvil_setBalance', payer, balance);
    await assert.rejects(call('eth_call', { to: payer }), /reverted/);
  }
  assert.deepEqual(
    (await call('cluster_failedCalls')).map(({ count }) => count),
    [2, 1, 2],
  );
});

test("projects are found below a repository's root, but not below a home directory", async (t) => {
  const cwd = temporary(t);
  for (const folder of ['packages/first', 'apps/web/second', 'node_modules/third']) {
    mkdirSync(join(cwd, folder), { recursive: true });
    writeFileSync(join(cwd, folder, 'foundry.toml'), '');
  }
  async function found(HOME) {
    const node = start(praline, ['--nodes', '1', '--port', '0'], { cwd, env: { HOME } });
    await node.until(/Listening on/g).finally(() => node.stop());
    return /^Artifacts.*/m.exec(node.output)[0];
  }

  assert.deepEqual((await found(temporary(t))).match(/first|second|third/g)?.sort(), [
    'first',
    'second',
  ]);
  assert.match(await found(cwd), /no project found.*--artifacts/);
});
