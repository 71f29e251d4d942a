// Runs the setup of docs/operating.md as it is printed, and kills and cuts off each member in turn while clients send and watch.
//
//   node tests/clients/machines/run.mjs [--long]
//
// Where this user can make namespaces, the test runs inside them, and the network makes the cuts. Otherwise all members are on
// 127.0.0.1, and cut off by injected faults.

import { spawnSync } from 'node:child_process';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const works = (command, ...args) => spawnSync(command, args, { stdio: 'ignore' }).status === 0;
const count = (line) => process.env.PRALINE_COUNTS && appendFileSync(process.env.PRALINE_COUNTS, `machines ${line}\n`);

if (!works('haproxy', '-v') || !works('openssl', 'version')) {
  console.log('skipped: haproxy or openssl is missing');
  if (process.env.PRALINE_SKIPS) appendFileSync(process.env.PRALINE_SKIPS, 'machines: haproxy or openssl is missing\n');
  count('0 0 1');
  process.exit(0);
}

// Node reads its extra certificates at the start, so the test is a second process.
const folder = mkdtempSync(join(tmpdir(), 'praline-machines-'));
const [key, certificate] = ['key.pem', 'certificate.pem'].map((name) => join(folder, name));
const subject = ['-subj', '/CN=chain.example', '-addext', 'subjectAltName=IP:127.0.0.1', '-addext', 'basicConstraints=critical,CA:false'];
works('openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-days', '2', '-keyout', key, '-out', certificate, ...subject);
writeFileSync(join(folder, 'chain.pem'), readFileSync(certificate) + readFileSync(key));

const inside = (script) => ['unshare', '--map-root-user', '--net', '--mount', 'sh', '-c', `mount -t tmpfs none /run && ${script}`, 'sh'];
const hasNamespaces = works(...inside('ip netns add a && ip link add bridge0 type bridge && ip link add v0 type veth peer name v1'));
const test = [process.execPath, fileURLToPath(new URL('faults.mjs', import.meta.url)), folder, ...process.argv.slice(2)];
const [command, ...args] = hasNamespaces ? [...inside('exec "$@"'), ...test, '--namespaces'] : test;
const trust = { NODE_EXTRA_CA_CERTS: certificate, REQUESTS_CA_BUNDLE: certificate, SSL_CERT_FILE: certificate };
const { status } = spawnSync(command, args, { stdio: 'inherit', env: { ...process.env, ...trust } });
rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
count(status === 0 ? '1 0 0' : '0 1 0');
process.exit(status ?? 1);
