// Sends with MetaMask's own network and transaction controllers while the chain starts over. Only
// the controllers around them, such as the keyring and the user's approval, are stand-ins.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Messenger, MOCK_ANY_NAMESPACE } from '@metamask/messenger';
import { NetworkController } from '@metamask/network-controller';
import { TransactionController } from '@metamask/transaction-controller';
import { shellOf } from '../../guides/reader.mjs';
import { clientOf, temporary } from '../../node.mjs';

const ACCOUNT = '0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266';
const KEY = Buffer.from('ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80', 'hex');
const CHAIN_ID = '0x7a69';
const NETWORK = 'praline';

function openWallet(t, url) {
  const messenger = new Messenger({ namespace: MOCK_ANY_NAMESPACE });
  const account = { id: 'first', address: ACCOUNT };
  const standIns = {
    'AccountsController:getSelectedAccount': () => account,
    'AccountsController:getState': () => ({ internalAccounts: { accounts: { first: account } } }),
    'ApprovalController:addRequest': async () => ({}),
    'ConnectivityController:getState': () => ({ connectivityStatus: 'online' }),
    'GasFeeController:fetchGasFeeEstimates': async () => ({ gasEstimateType: 'none' }),
    'KeyringController:getState': () => ({ isUnlocked: true, keyrings: [] }),
    'KeyringController:signTransaction': async (transaction) => transaction.sign(KEY).toJSON(),
    'RemoteFeatureFlagController:getState': () => ({ remoteFeatureFlags: {} }),
  };
  for (const [action, handler] of Object.entries(standIns)) {
    messenger.registerActionHandler(action, handler);
  }

  // The wallet knows no other network, and reaches no other URL.
  const localFetch = (target, options) => {
    assert.equal(new URL(target).origin, url);
    return fetch(target, options);
  };
  const configuration = {
    chainId: CHAIN_ID,
    name: 'Praline',
    nativeCurrency: 'ETH',
    blockExplorerUrls: [],
    defaultRpcEndpointIndex: 0,
    rpcEndpoints: [{ type: 'custom', url, networkClientId: NETWORK }],
  };
  const network = new NetworkController({
    messenger,
    infuraProjectId: 'unused',
    getRpcServiceOptions: () => ({ fetch: localFetch, btoa, isOffline: () => false }),
    getBlockTrackerOptions: () => ({ pollingInterval: 200, blockResetDuration: 20_000 }),
    state: {
      selectedNetworkClientId: NETWORK,
      networkConfigurationsByChainId: { [CHAIN_ID]: configuration },
      networksMetadata: { [NETWORK]: { EIPS: { 1559: true }, status: 'available' } },
    },
  });
  const transactions = new TransactionController({
    messenger,
    disableSwaps: true,
    hooks: {},
    isFirstTimeInteractionEnabled: () => false,
    isSimulationEnabled: () => false,
  });

  // An open wallet keeps listening, so it never forgets the highest block.
  const client = network.getNetworkClientById(NETWORK);
  client.blockTracker.on('latest', () => {});
  t.after(() => {
    transactions.destroy();
    client.destroy();
  });

  return async function send() {
    const confirmed = new Promise((resolve) =>
      messenger.subscribe('TransactionController:transactionConfirmed', resolve),
    );
    const { result } = await transactions.addTransaction(
      { from: ACCOUNT, to: `0x${'12'.repeat(20)}`, value: '0x1' },
      { networkClientId: NETWORK, origin: 'metamask', isInternal: true },
    );
    assert.equal(await result, (await confirmed).hash);
  };
}

async function start(t, flags) {
  const shell = await shellOf(t, { variables: { XDG_STATE_HOME: temporary(t) } });
  const node = await shell.serve(flags);
  return { shell, node, call: clientOf(shell.url).call, send: openWallet(t, shell.url) };
}

for (const mode of ['--nodes 3', '--like hardhat']) {
  test(`${mode}: MetaMask sends however the head falls`, { timeout: 120_000 }, async (t) => {
    const flags = ['--keep-wallets', ...mode.split(' ')];
    const { shell, node, call, send } = await start(t, flags);
    const snapshot = await call('evm_snapshot');
    await send();
    await send();

    await call('evm_revert', snapshot);
    await send();
    await node.until(/mined up to block 3, because a wallet asks for block 2/g);

    await call('anvil_rollback', 1);
    await send();
    await call('anvil_reset');
    await send();

    node.child.kill('SIGKILL');
    await node.ended;
    await shell.serve(flags);
    await send();
  });
}

test('without the flag, MetaMask cannot send after a revert', { timeout: 60_000 }, async (t) => {
  const { call, send } = await start(t, []);
  const snapshot = await call('evm_snapshot');
  await send();
  await call('evm_revert', snapshot);
  await assert.rejects(send(), /gasLimit|header not found/);
});
