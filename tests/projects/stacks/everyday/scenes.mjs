// Thirty failures that developers meet every day, and further ones behind other contracts. A scene
// has one request, and the patterns by which a reader would recognize its real cause.

import { createRequire } from 'node:module';
import {
  Interface,
  MaxUint256,
  Wallet,
  ZeroAddress,
  ZeroHash,
  concat,
  getBytes,
  id,
  parseEther,
  toBeHex,
  toQuantity,
  zeroPadValue,
} from 'ethers';
import { accounts } from '../../../clients/lib/nodes.mjs';
import { multicall3Abi } from '../../../clients/node_modules/viem/_esm/constants/abis.js';
import { multicall3Bytecode } from '../../../clients/node_modules/viem/_esm/constants/contracts.js';

const require = createRequire(import.meta.url);
const ERC_4337 = '../../coverage/sets/npm/node_modules/@account-abstraction/contracts/artifacts';
const SAFE = '@safe-global/safe-contracts/build/artifacts/contracts';
const [owner, stranger] = accounts.map(({ address }) => address);
const ether = (amount) => parseEther(`${amount}`);

/** Deploys the contracts. Returns the scenes, and the transactions that prepare another chain. */
export async function prepare(call, artifactOf) {
  const setup = [];
  const send = (request) => {
    setup.push({ from: owner, gas: toQuantity(12_000_000), ...request });
    return call('eth_sendTransactionSync', setup.at(-1));
  };
  const at = (to, abi) => {
    const encode = (name, ...args) => ({
      to,
      data: new Interface(abi).encodeFunctionData(name, args),
    });
    return Object.assign(encode, { to, abi });
  };
  const deploy = async ({ abi, bytecode }, ...args) => {
    const data = concat([bytecode.replace(/^(0x)?/, '0x'), new Interface(abi).encodeDeploy(args)]);
    return at((await send({ data })).contractAddress, abi);
  };

  const own = [];
  for (const name of [
    'Coin',
    'Ticket',
    'FalseCoin',
    'SilentCoin',
    'SmartWallet',
    'Club',
    'ClubProxy',
    'Sale',
  ]) {
    own.push(await deploy(artifactOf(name)));
  }
  const [coin, ticket, falseCoin, silentCoin, wallet, club, proxy, sale] = own;
  await send(coin('approve', sale.to, ether(5)));
  await send(club('initialize'));
  await send(ticket('mint', owner, 1));

  const weth = await deploy(require('@uniswap/v2-periphery/build/WETH9.json'));
  const factory = await deploy(require('@uniswap/v2-core/build/UniswapV2Factory.json'), owner);
  const router = await deploy(
    require('@uniswap/v2-periphery/build/UniswapV2Router02.json'),
    factory.to,
    weth.to,
  );
  const paying = (amount, request) => ({ ...request, value: toQuantity(ether(amount)) });
  const swap = (path, least, deadline) =>
    router('swapExactTokensForTokens', ether(1), least, path, owner, deadline);
  await send(coin('approve', router.to, MaxUint256));
  await send(paying(10, router('addLiquidityETH', coin.to, ether(10), 0, 0, owner, MaxUint256)));

  const multicall = await deploy({ abi: multicall3Abi, bytecode: multicall3Bytecode });
  const enter = sale('enter').data;
  const batch = (mayFail) =>
    multicall('aggregate3', [
      [sale.to, mayFail, enter],
      [sale.to, mayFail, sale('owner').data],
    ]);

  const singleton = await deploy(require(`${SAFE}/Safe.sol/Safe.json`));
  const safe = at(
    (await deploy(require(`${SAFE}/proxies/SafeProxy.sol/SafeProxy.json`), singleton.to)).to,
    singleton.abi,
  );
  await send(
    safe('setup', [owner], 1, ZeroAddress, '0x', ZeroAddress, ZeroAddress, 0, ZeroAddress),
  );
  const approval = concat([zeroPadValue(owner, 32), ZeroHash, '0x01']);
  const bySafe = (gas) =>
    safe('execTransaction', sale.to, 0, enter, 0, gas, 0, 0, ZeroAddress, ZeroAddress, approval);

  const entryPoint = await deploy(require(`${ERC_4337}/EntryPoint.json`));
  const accountFactory = await deploy(
    require(`${ERC_4337}/SimpleAccountFactory.json`),
    entryPoint.to,
  );
  const sender = (await send(accountFactory('createAccount', owner, 0))).logs[0].address;
  const execute = at(sender, require(`${ERC_4337}/SimpleAccount.json`).abi)(
    'execute',
    sale.to,
    0,
    enter,
  );
  const operation = [
    sender,
    0,
    '0x',
    execute.data,
    toBeHex((200_000n << 128n) + 200_000n, 32),
    0,
    ZeroHash,
    '0x',
  ];
  const signer = new Wallet(accounts[0].privateKey);
  const signature = signer.signMessageSync(
    getBytes(await call('eth_call', entryPoint('getUserOpHash', [...operation, '0x']))),
  );
  const { v, r, s } = signer.signingKey.sign(id('something else'));

  const byStranger = (request) => ({ ...request, from: stranger });
  const mined = (request) => ({
    ...request,
    gas: toQuantity(1_000_000),
    method: 'eth_sendTransaction',
  });
  const CLOSED = [/Sale\.enter\(\), which reverted with "closed"/, /phase Phase\.Closed/];
  // prettier-ignore
  const rows = {
    'allowance': [sale('pay', coin.to, ether(10)), /_allowances\[Account 0\]\[Sale\] 50+ \(5 COIN\)/, /\(10 COIN\)/],
    'balance': [coin('transfer', stranger, ether(500)), /_balances\[Account 0\] 90+ \(90 COIN\)/],
    'owner': [byStranger(sale('close')), /_owner Account 0/],
    'admin': [byStranger(club('manage')), /admin Account 0/],
    'role': [sale('pause'), /hasRole\[Account 0\] false/],
    'phase': [sale('enter'), CLOSED[1]],
    'price': [paying(1, sale('buy')), /msg.value 10+ \(1 ETH\)/, /price 20+ \(2 ETH\)/],
    'STF': [sale('pull', coin.to, ether(6)), /aused by Coin\.transferFrom/, /\(5 COIN\)/],
    'missing return value': [sale('pay', silentCoin.to, 1), /returned 0 bytes/],
    'unset address': [sale('payUnset'), /0x0{40} has no code/],
    'uninitialized proxy': [{ ...club('manage'), to: proxy.to }, /admin 0x0{40},? never set/],
    'second initialize': [club('initialize'), /InvalidInitialization/],
    'not payable': [paying(1, sale('enter')), /not payable/],
    'missing function': [{ ...sale('enter'), to: coin.to }, /no function has the selector/],
    'gas': [{ ...sale('fill'), gas: toQuantity(50_000) }, /out of gas/, /Sale\.fill/],
    'NFT approval': [byStranger(ticket('transferFrom', owner, stranger, 1)), /ERC721InsufficientApproval/],
    'reentrancy': [sale('reenter'), /written earlier in this execution/],
    'underflow': [sale('take', 4), /stock 3/, /count 4/],
    'index': [sale('prize', 2), /prizes\.length 0/],
    'slippage': [swap([coin.to, weth.to], ether(2), MaxUint256), /INSUFFICIENT_OUTPUT_AMOUNT/, /\(~9\.066\d*e17\)/],
    'deadline': [swap([coin.to, weth.to], 0, 1_600_000_000), /EXPIRED/, /\(\d+ years ago\)/],
    'nonce': [mined({ to: stranger, nonce: '0x0' }), /nonce too low/i],
    'funds': [mined(paying(1e9, { to: stranger })), /insufficient funds|enough funds/],
    'SafeERC20': [sale('paySafely', falseCoin.to), /FalseCoin\.transferFrom\([^)]*\) false/],
    'stipend': [paying(1, sale('tip', wallet.to)), /2300,? the stipend/],
    'lack of ether': [sale('payOut', stranger, ether(3)), /Sale\.balance 0/, /\(3 ETH\)/],
    'no receive': [paying(1, sale('payOut', coin.to, ether(1))), /no receive or fallback/],
    'NFT receiver': [ticket('mint', sale.to, 2), /aused by Sale\.onERC721Received.*no function has the selector/],
    'permit': [coin('permit', owner, stranger, 7, 4e9, v, r, s), /the digest 0x/, /Account 0, Account 1, 7, 0, 4000000000\)/],
    'Merkle proof': [sale('claim', 8, [id('a'), id('b')]), /the leaf 0x\w+,? the hash of the hash of \(Account 0, 8\)/],

    'sendValue': [paying(1, sale('refund', coin.to)), /no receive or fallback/],
    'hashed text': [sale('greet', 'hello'), /the hash of "hello"/],
    'missing function without source': [{ ...sale('enter'), to: factory.to }, /which no function of this contract has/],
    'Uniswap cannot pull WETH': [swap([weth.to, coin.to], 0, MaxUint256), /aused by 0x\w+\.transferFrom/, /never set/],
    'wrapped error': [sale('wrap'), ...CLOSED],
    'replaced error': [sale('replace'), ...CLOSED],
    'earlier call': [sale('checkFirst'), ...CLOSED],
    'caught failure': [sale('tolerate', 4), /stock 3/, /^(?!.*aused by)/],
    'ignored failure': [sale('ignore', 4), /stock 3/, /^(?!.*aused by)/],
    'unconditional revert': [sale('giveUp'), /always/, /^(?!.*aused by)/],
    'failed Multicall3': [batch(false), ...CLOSED],
    'successful Multicall3': [batch(true), ...CLOSED],
    'mined Multicall3': [mined(batch(true)), ...CLOSED],
    'failed Safe': [bySafe(0), /GS013/, ...CLOSED],
    'successful Safe': [mined(bySafe(100_000)), ...CLOSED],
    'user operation': [mined(entryPoint('handleOps', [[...operation, signature]], owner)), /Sale\.enter/, CLOSED[1]],
  };
  const scenes = Object.entries(rows).map(
    ([name, [{ method = 'eth_call', ...request }, ...patterns]]) => ({
      name,
      method,
      params: [{ from: owner, ...request }],
      patterns,
    }),
  );
  return { setup, scenes };
}
