// Sample values for the flags of the real tools, in groups of related flags. A key is one spelling
// of a flag, and the tool's help supplies the others. Further words in a key are spellings that only
// the tool's source shows. A switch has no values, and an array is a value of several words.

import { STRANGER } from './tools.mjs';

const PHRASE = 'candy maple cake sugar pudding cream honey rich smooth crumble sweet treat';
const [KEY, OTHER_KEY] = ['11', 'c2'].map((byte) => `0x${byte.repeat(32)}`);
const WEI = `1${'0'.repeat(21)}`;
/** Only Linux has a second loopback address for IPv4. */
const SEVERAL_HOSTS = process.platform === 'linux' ? ['127.0.0.1,127.0.0.2'] : [];
const switches = (names) => Object.fromEntries(names.split(' ').map((name) => [name, []]));

const GANACHE = {
  accounts: {
    '-d': [],
    '-m': [PHRASE, 'any text'],
    '-s': ['7', '007', 'my seed'],
    '-a': ['1', '3', '0x4', '2e0'],
    '-e': ['5', '1.5', '1e6', '0x10', '1000000000000000000000000'],
    '--account': [
      `${KEY},${WEI}`,
      `${KEY}, ${WEI}`,
      `${OTHER_KEY},0x56bc75e2d63100000`,
      [`${OTHER_KEY},${WEI}`, `${KEY},5`],
    ],
  },
  keys: { '-n': [], '-u': ['0', ['0', '1'], STRANGER], '--acctKeys': ['my-keys.json'] },
  gas: {
    '-g': ['0', '1', '3000000000', '0x77359400', '4e9'],
    '-l': ['8000000', '0xfffffffffff', '1e7', '9007199254740991'],
    '-k': ['istanbul', 'petersburg', 'muirGlacier', 'london'],
  },
  mining: {
    '-b': ['0', '600', '1000000', '99.5', '1e3'],
    '-t': ['2020-02-15T15:53:00+00:00', '2021-03-04', 'March 4, 2021 10:00', '1600000000000'],
  },
  server: {
    '-p': ['PORT'],
    '-h': ['127.0.0.1', 'localhost'],
    '-i': ['5777', '0x10', '1', 'dev'],
    '--db': ['my-chain', './my-data/'],
    ...switches('-q -v'),
  },
};

export const GROUPS = {
  'ganache-6': [
    { ...GANACHE.accounts, '--hdPath': ["m/44'/60'/1'/0/", "m/44'/60'/0'/0"] },
    GANACHE.keys,
    { ...GANACHE.gas, '--callGasLimit': ['0x1fffffffffffff'], '--allowUnlimitedContractSize': [] },
    { ...GANACHE.mining, ...switches('--noVMErrorsOnRPCResponse --debug --mem') },
    { ...GANACHE.server, '--chainId': ['1', '0x7a69'], '--keepAliveTimeout': ['10000'] },
    { '-f': ['UPSTREAM', 'UPSTREAM/@3'], '--forkCacheSize': ['-1', '0'] },
  ],
  ganache: [
    { ...GANACHE.accounts, '--wallet.hdPath': ["m/44'/60'/1'/0", "m/44'/60'/0'/0/"] },
    GANACHE.keys,
    {
      ...GANACHE.gas,
      '--miner.callGasLimit': ['0x1fffffffffffff'],
      '--miner.defaultTransactionGasLimit': ['estimate', '100000', '0x20000'],
      '--miner.priceBump': ['1'],
      ...switches('--chain.allowUnlimitedContractSize --chain.allowUnlimitedInitCodeSize'),
    },
    {
      ...GANACHE.mining,
      '--instamine': ['eager', 'strict'],
      '--miner.timestampIncrement': ['clock', '0', '12'],
      '--miner.difficulty': ['5', '0x10'],
      '--miner.coinbase': ['1', STRANGER],
      '--miner.extraData': ['0x1234'],
      ...switches('--chain.vmErrorsOnRPCResponse --chain.asyncRequestProcessing'),
    },
    {
      ...GANACHE.server,
      '--chain.chainId': ['1', '0x7a69'],
      '--flavor': ['ethereum'],
      '--logging.file': ['my-log'],
      '--server.wsBinary': ['auto', 'true'],
      '--server.rpcEndpoint': ['/'],
      '--server.chunkSize': ['1024'],
      ...switches('--server.ws --logging.debug'),
    },
    {
      '-f': ['UPSTREAM', 'UPSTREAM/@3', 'UPSTREAM/@latest'],
      '--fork.blockNumber': ['2', 'latest'],
      '--fork.preLatestConfirmations': ['0', '2'],
      '--fork.requestsPerSecond': ['0', '500'],
      '--fork.username': ['me'],
      '--fork.password': ['secret'],
      '--fork.jwt': ['abc'],
      '--fork.userAgent': ['tests'],
      '--fork.origin': ['http://localhost'],
      '--fork.headers': ['X-Team: tests'],
      ...switches('--fork.disableCache --fork.deleteCache'),
    },
  ],
  anvil: [
    {
      '-a': ['0', '1', '30'],
      '--balance': ['0', '5', '18446744073709551615'],
      '-m': [PHRASE],
      '--mnemonic-random': [[], '24'],
      '--mnemonic-seed-unsafe': ['7'],
      '--derivation-path': ["m/44'/60'/1'/0/", "m/44'/60'/0'/0"],
      '--auto-impersonate': [],
    },
    {
      '--gas-limit --block-gas-limit': ['8000000', '18446744073709551615'],
      '--disable-block-gas-limit --disable-gas-limit': [],
      '--gas-price': ['0', '1', '5000000000'],
      '--base-fee': ['0', '7', '5000000000'],
      '--hardfork': ['berlin', 'London', 'cancun', 'prague', 'osaka'],
      ...switches('--no-priority-fee --tx-gas-limit --disable-pool-balance-checks'),
    },
    {
      '-b': ['600', '1000000', '99.12345', '1e3'],
      '--order': ['fifo', 'FEES'],
      '--timestamp': ['0', '1600000000'],
      '--number': ['100'],
      '--slots-in-an-epoch': ['0', '1'],
      '--max-transactions': ['1', '100000000'],
      ...switches('--no-mining --mixed-mining'),
    },
    {
      '--chain-id --chain': ['5', 'sepolia', 'arbitrum-nova'],
      '--network': ['ethereum', 'optimism'],
      '--optimism': [],
      '--hardfork': ['isthmus', 'jovian', 'Ecotone', 'canyon'],
    },
    {
      '--state': ['state.json', '.'],
      '--dump-state': ['dump.json', '.'],
      '--state-interval': ['60'],
      '--prune-history': [[], '5'],
      '--max-persisted-states': ['5'],
      '--transaction-block-keeper': ['64'],
      '--cache-path': ['cache'],
      '--config-out': ['my-config.json'],
      '--code-size-limit': ['0', '100000'],
      '--memory-limit': ['4294967296'],
      ...switches('--preserve-historical-states --disable-code-size-limit --no-create2'),
    },
    {
      '-p': ['PORT'],
      '--host': ['127.0.0.1', ...SEVERAL_HOSTS],
      '--ipc': ['my-socket'],
      '--allow-origin': ['*', 'http://localhost:3000'],
      '--threads': ['0', '2'],
      '--color': ['never'],
      '--json --format-json': [],
      '--md --markdown': [],
      '-q --silent': [],
      ...switches('-v --no-cors --no-request-size-limit --tracing --print-traces --no-console-log'),
    },
    {
      '-f': ['UPSTREAM', 'UPSTREAM/@3', 'UPSTREAM/@latest'],
      '--fork-block-number': ['2', '-1'],
      '--fork-chain-id': ['777'],
      '--fork-header': ['X-Team: tests'],
      '--fork-retry-backoff': ['0', '100'],
      '--retries': ['0', '1000000'],
      '--timeout': ['20000', '100000000'],
      '--compute-units-per-second --cups': ['100000'],
      ...switches('--no-rate-limit --no-storage-caching'),
    },
  ],
  hardhat: [
    {
      '--port': ['PORT'],
      '--hostname': ['127.0.0.1'],
      '--chain-id': ['1337'],
      '--chain-type': ['l1', 'generic', 'op'],
      '--network': ['node', 'default'],
      '--config': ['hardhat.config.js'],
      '--build-profile': ['default'],
      '--show-stack-traces': [],
    },
    { '--fork': ['UPSTREAM'], '--fork-block-number': ['3'] },
  ],
};

/** The flags that no generated line has, with the reason. */
export const NOT_GENERATED = {
  '--help --version --init': 'start no chain, or need a file that other tests have',
  '--load-state --fork-transaction-hash': 'need data that other tests have',
  '--coverage --gas-stats --gas-stats-json --verbosity': "concern only Hardhat's own reports",
  '--detach': 'leaves a process behind',
  '--celo --fork.network --passphrase': 'are refused, as docs/options.md says',
};
