// Failures in real protocols. Each scene has one call, and the patterns by which a reader would
// recognize its real cause, with or without sources. The patterns are model-labelled.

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

const [owner, stranger] = accounts.map(({ address }) => address);
const NOBODY = `0x${'d'.repeat(40)}`;
const ether = (amount) => parseEther(`${amount}`);
const byStranger = (request) => ({ ...request, from: stranger });
const paying = (amount, request) => ({ ...request, value: toQuantity(ether(amount)) });

/** Returns what deploys contracts and sends transactions on a chain. */
function toolsOf(call, publications) {
  const artifacts = publications.flatMap(({ contracts }) => contracts);
  const send = async (request) => {
    const sent = { from: owner, gas: toQuantity(15_000_000), ...request };
    const receipt = await call('eth_sendTransactionSync', sent);
    if (receipt.status !== '0x1')
      throw new Error((await call('debug_stackTrace', receipt.transactionHash)).explanation);
    return receipt;
  };
  const artifactOf = (name) => artifacts.find((artifact) => artifact.name === name);
  const at = (to, name) => {
    const abi = new Interface(artifactOf(name).abi);
    return Object.assign((item, ...args) => ({ to, data: abi.encodeFunctionData(item, args) }), {
      to,
    });
  };
  const deploy = async (name, ...args) => {
    const { abi, bytecode } = artifactOf(name);
    const data = concat([bytecode, new Interface(abi).encodeDeploy(args)]);
    return at((await send({ data })).contractAddress, name);
  };
  return { call, send, at, deploy };
}

async function tokens({ send, deploy }, { coin, weth }) {
  const paused = await deploy('Coin', 'HALT');
  const ticket = await deploy('Ticket');
  const items = await deploy('Items');
  const vault = await deploy('Vault', coin.to);
  const till = await deploy('Till');
  const lean = await deploy('Lean');
  await send(paused('pause'));
  await send(coin('approve', till.to, ether(5)));
  const { v, r, s } = new Wallet(accounts[0].privateKey).signingKey.sign(id('something else'));
  const safely = 'safeTransferFrom(address,address,uint256)';

  // prettier-ignore
  return {
    'token: balance': [byStranger(coin('transfer', owner, 7)), /ERC20InsufficientBalance\(sender: Account 1, balance: 0/],
    'token: allowance': [till('pull', coin.to, ether(6)), /ERC20InsufficientAllowance/, /\(5 COIN\)/],
    'token: zero receiver': [coin('transfer', ZeroAddress, 1), /ERC20InvalidReceiver/],
    'token: cap': [coin('mint', owner, ether(2e6)), /ERC20ExceededCap/],
    'token: paused': [paused('transfer', stranger, 1), /EnforcedPause/],
    'token: owner': [byStranger(coin('mint', owner, 1)), /OwnableUnauthorizedAccount\(account: Account 1\)/],
    'token: pending owner': [coin('acceptOwnership'), /OwnableUnauthorizedAccount/, /(_pendingOwner|bits \d+ to \d+) (0|0x0+),/],
    'token: expired permit': [coin('permit', owner, stranger, 7, 1e9, v, r, s), /ERC2612ExpiredSignature/, /years ago/],
    'token: wrong permit': [coin('permit', owner, stranger, 7, 4e9, v, r, s), /ERC2612InvalidSigner/, /the digest 0x/],
    'token: missing function': [{ ...till('halt', coin.to), to: coin.to }, /no function (has the selector|of this contract)/],
    'token: ether': [paying(1, coin('transfer', stranger, 1)), /not payable|msg\.value 10+ /],
    'result of no code': [till('worth', NOBODY), /0xd{40} has no code/i],
    'call of no code': [till('halt', NOBODY), /0xd{40} has no code/i],
    'SafeERC20 of no code': [till('pull', NOBODY, 1), /0xd{40}\.code\.length 0/i],
    'NFT: missing': [ticket('ownerOf', 2), /ERC721NonexistentToken\(tokenId: 2\)/],
    'NFT: approval': [byStranger(ticket('transferFrom', owner, stranger, 1)), /ERC721InsufficientApproval/],
    'NFT: receiver': [ticket(safely, owner, till.to, 1), /caused by \S+\.onERC721Received.*no function/],
    'items: balance': [items('safeTransferFrom', owner, stranger, 7, 4, '0x'), /ERC1155InsufficientBalance\(.*balance: 3, needed: 4/],
    'items: approval': [byStranger(items('safeTransferFrom', owner, stranger, 7, 1, '0x')), /ERC1155MissingApprovalForAll/],
    'vault: allowance': [vault('deposit', 5, owner), /ERC20InsufficientAllowance/],
    'vault: shares': [vault('redeem', 5, owner, owner), /ERC4626ExceededMaxRedeem/],
    'WETH: balance': [byStranger(weth('withdraw', 5)), /(balanceOf|slot \d)\[Account 1\] 0/],
    'WETH: allowance': [till('pull', weth.to, 5), /(allowance|slot \d)\[Account 0\]\[\S+\] 0/, /WETH/],
    'Solady: balance': [lean('transfer', stranger, 101), /InsufficientBalance\(\)/],
    'Solady: allowance': [byStranger(lean('transferFrom', owner, stranger, 1)), /InsufficientAllowance\(\)/],
    'Solady: role': [byStranger(lean('mint', 1)), /Unauthorized\(\)/],
    'Solady: cast': [lean('mint', 1n << 64n), /Overflow\(\)/],
    'Solady: inner failure': [lean('pull', coin.to, 1), /TransferFromFailed/, /caused by .*ERC20InsufficientAllowance/],
  };
}

async function governance({ call, send, deploy }, { coin }) {
  const timelock = await deploy('Timelock', [owner]);
  const operation = (salt, before = ZeroHash) => [coin.to, 0, '0x', before, id(salt)];
  await send(timelock('schedule', ...operation('early'), 3 * 86_400));

  const council = await deploy('Council', (await deploy('Shares')).to);
  const proposal = (text) => [[coin.to], [0], ['0x'], text];
  const idOf = (text) => call('eth_call', council('hashProposal', ...proposal(id(text))));
  await send(council('propose', ...proposal('lonely')));
  await call('anvil_mine', 6);
  await send(council('castVote', await idOf('lonely'), 1));
  await call('anvil_mine', 30);
  const managed = await deploy('Managed', (await deploy('Manager')).to);
  await send(council('propose', ...proposal('fresh')));

  // prettier-ignore
  return {
    'timelock: delay': [timelock('execute', ...operation('early')), /decided by.*\(in 3 days\)/],
    'timelock: unknown': [timelock('execute', ...operation('other')), /decided by.*\[0x\w+\] 0,/],
    'timelock: short delay': [timelock('schedule', ...operation('other'), 60), /TimelockInsufficientDelay\(delay: 60, minDelay: 172800\)/],
    'timelock: role': [byStranger(timelock('schedule', ...operation('other'), 1e6)), /AccessControlUnauthorizedAccount\(account: Account 1/],
    'governor: quorum': [council('execute', ...proposal(id('lonely'))), /decided by.* 1234/, /decided by.* 700/],
    'governor: too early': [council('castVote', await idOf('fresh'), 1), /decided by.*(voteStart|bits 160 to 207) \d+.*clock\(\) \d+/],
    'governor: too late': [council('castVote', await idOf('lonely'), 1), /decided by.*clock\(\) \d+/],
    'governor: unknown': [council('castVote', 5, 1), /GovernorNonexistentProposal\(proposalId: 5\)/],
    'governor: threshold': [byStranger(council('propose', ...proposal('poor'))), /GovernorInsufficientProposerVotes\(.*votes: 0/],
    'manager: no role': [byStranger(managed('sweep')), /AccessManagedUnauthorized\(caller: Account 1\)/, /\[Account 1\]\S*( bits \d+ to \d+)? 0/],
  };
}

async function uniswap({ send, deploy }, { coin, weth }) {
  const factory = await deploy('UniswapV2Factory', owner);
  const router = await deploy('UniswapV2Router02', factory.to, weth.to);
  await send(coin('approve', router.to, MaxUint256));
  await send(paying(10, router('addLiquidityETH', coin.to, ether(10), 0, 0, owner, MaxUint256)));
  const swap = (path, least = 0, deadline = MaxUint256) =>
    router('swapExactTokensForTokens', ether(1), least, path, owner, deadline);

  const manager = await deploy('PoolManager', owner);
  const key = (changes) =>
    Object.values({
      low: ZeroAddress,
      high: coin.to,
      fee: 3000,
      spacing: 60,
      hooks: ZeroAddress,
      ...changes,
    });
  const open = (changes, price = 1n << 96n) => manager('initialize', key(changes), price);
  await send(open());

  // prettier-ignore
  return {
    'v2: slippage': [swap([coin.to, weth.to], ether(2)), /INSUFFICIENT_OUTPUT_AMOUNT/, /\(~9\.066\d*e17\)/],
    'v2: deadline': [swap([coin.to, weth.to], 0, 1e9), /EXPIRED/, /years ago/],
    'v2: no pair': [swap([coin.to, NOBODY]), /has no code/],
    'v2: WETH allowance': [swap([weth.to, coin.to]), /caused by .*(allowance|slot \d)\[Account 0\]\[\S+\] 0/],
    'v2: token allowance': [byStranger(swap([coin.to, weth.to])), /caused by .*ERC20InsufficientAllowance/],
    'v2: second pair': [factory('createPair', coin.to, weth.to), /PAIR_EXISTS/],
    'v4: hook address': [open({ hooks: `0x${'1'.repeat(36)}0000` }), /HookAddressNotValid/],
    'v4: order': [open({ low: coin.to, high: ZeroAddress }), /CurrenciesOutOfOrderOrEqual/],
    'v4: spacing': [open({ spacing: 0 }), /TickSpacingTooSmall/],
    'v4: fee': [open({ fee: 2_000_000 }), /LPFeeTooLarge\(fee: 2000000\)/],
    'v4: price': [open({ fee: 500 }, 1), /InvalidSqrtPrice/],
    'v4: second pool': [open(), /PoolAlreadyInitialized/],
    'v4: locked': [manager('swap', key(), [true, -1, 1n << 95n], '0x'), /ManagerLocked/],
  };
}

async function morpho({ send, deploy }, { coin, weth }) {
  const lender = await deploy('Morpho', owner);
  const oracle = await deploy('OracleMock');
  const market = [coin.to, weth.to, oracle.to, ZeroAddress, ether(0.5)];
  await send(oracle('setPrice', 10n ** 36n));
  await send(lender('enableIrm', ZeroAddress));
  await send(lender('enableLltv', ether(0.5)));
  await send(lender('createMarket', market));
  for (const token of [coin, weth]) await send(token('approve', lender.to, ether(3)));
  await send(lender('supply', market, ether(1), 0, owner, '0x'));
  await send(lender('supplyCollateral', market, ether(1), owner, '0x'));

  // prettier-ignore
  return {
    'Morpho: market': [lender('supply', market.with(4, 1), 1, 0, owner, '0x'), /market not created/],
    'Morpho: collateral': [lender('borrow', market, ether(0.6), 0, owner, owner), /insufficient collateral/, /\(6e17\)/],
    'Morpho: allowance': [lender('supply', market, ether(9), 0, owner, '0x'), /caused by .*ERC20InsufficientAllowance/],
    'Morpho: for another': [byStranger(lender('withdraw', market, 1, 0, owner, owner)), /unauthorized/, /\[Account 0\]\[Account 1\]/],
    'Morpho: too many shares': [lender('withdraw', market, ether(2), 0, owner, owner), /underflow/, /\[Account 0\]/],
  };
}

async function wallets({ call, send, at, deploy }, { coin }) {
  const safe = at((await deploy('SafeProxy', (await deploy('Safe')).to)).to, 'Safe');
  await send(
    safe('setup', [owner], 1, ZeroAddress, '0x', ZeroAddress, ZeroAddress, 0, ZeroAddress),
  );
  const approvalOf = (signer) => concat([zeroPadValue(signer, 32), ZeroHash, '0x01']);
  const pay = coin('transfer', stranger, 1).data;
  const bySafe = (signatures) =>
    safe('execTransaction', coin.to, 0, pay, 0, 0, 0, 0, ZeroAddress, ZeroAddress, signatures);

  const entryPoint = await deploy('EntryPoint');
  const factory = await deploy('SimpleAccountFactory', entryPoint.to);
  const sender = (await send(factory('createAccount', owner, 0))).logs[0].address;
  const getAddress = factory('getAddress(address,uint256)', owner, 1);
  const unborn = `0x${(await call('eth_call', getAddress)).slice(26)}`;
  const gas = (verification) => toBeHex((BigInt(verification) << 128n) + 200_000n, 32);
  const signer = new Wallet(accounts[0].privateKey);
  const handle = async (changes, sign = (hash) => signer.signMessageSync(getBytes(hash))) => {
    const fields = {
      sender,
      nonce: 0,
      init: '0x',
      data: '0x',
      gas: gas(500_000),
      before: 0,
      fees: ZeroHash,
      paymaster: '0x',
    };
    const operation = Object.values({ ...fields, ...changes });
    const hash = await call('eth_call', entryPoint('getUserOpHash', [...operation, '0x']));
    return entryPoint('handleOps', [[...operation, sign(hash)]], owner);
  };
  const init = concat([factory.to, factory('createAccount', owner, 1).data]);

  // prettier-ignore
  return {
    'Safe: inner failure': [bySafe(approvalOf(owner)), /GS013/, /caused by .*ERC20InsufficientBalance/],
    'Safe as a token': [(await deploy('Till'))('worth', safe.to), /returned 0 bytes/],
    'Safe: no signature': [bySafe('0x'), /GS020/, /signatures\.length 0/],
    'Safe: no owner': [byStranger(bySafe(approvalOf(stranger))), /GS026/, /\[Account 1\]\S*( bits \d+ to \d+)? (0|0x0+),/],
    'Safe: not approved': [byStranger(bySafe(approvalOf(owner))), /GS025/, /\[Account 0\]\[0x\w+\] 0/],
    'ERC-4337: no prefix': [await handle({}, (hash) => signer.signingKey.sign(hash).serialized), /AA24/, /decided by.*ecrecover/],
    'ERC-4337: creation gas': [await handle({ sender: unborn, init, gas: gas(60_000) }), /AA13/, /caused by .*out of gas/],
    'ERC-4337: nonce': [await handle({ nonce: 5 }), /AA25 invalid account nonce/],
    'ERC-4337: no account': [await handle({ sender: unborn }), /AA20|has no code/],
    'ERC-4337: no deposit': [await handle({ fees: toBeHex(1, 32) }), /AA21 didn't pay prefund/],
  };
}

/** Deploys the protocols, and returns the scenes. */
export async function prepare(call, publications) {
  const tools = toolsOf(call, publications);
  const common = { coin: await tools.deploy('Coin', 'COIN'), weth: await tools.deploy('WETH9') };
  await tools.send(paying(5, common.weth('deposit')));

  // Governance is last, because its newest proposal must not have begun.
  const rows = {};
  for (const group of [tokens, uniswap, morpho, wallets, governance])
    Object.assign(rows, await group(tools, common));
  return Object.entries(rows).map(([name, [request, ...patterns]]) => ({
    name,
    request: { from: owner, ...request },
    patterns,
  }));
}
