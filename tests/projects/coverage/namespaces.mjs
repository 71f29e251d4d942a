// Adds ERC-7201 namespaces to the compiler's storage layouts, which lack them. The compiler still
// lays out their members, in a contract whose only variable has the namespace's type.

import { id, keccak256, toBeHex } from 'ethers';
import { compile } from './build.mjs';

const slotOf = (namespace) => BigInt(keccak256(toBeHex(BigInt(id(namespace)) - 1n, 32))) & ~0xffn;

/** Returns the compiler's syntax trees and storage layouts, with the members of namespaces. */
export async function layoutsOf(set, sources) {
  const output = await compile(set, sources);
  const contracts = Object.entries(output.sources).flatMap(([path, { ast }]) =>
    ast.nodes.filter((node) => node.linearizedBaseContracts).map((node) => ({ ...node, path })),
  );
  for (const owner of contracts) {
    for (const struct of owner.nodes.filter(({ nodeType }) => nodeType === 'StructDefinition')) {
      const [, namespace] = /erc7201:(\S+)/.exec(struct.documentation?.text) ?? [];
      if (!namespace) continue;
      const holder = `import "${owner.path}"; contract Holder { ${struct.canonicalName} held; }`;
      const held = await compile(set, { ...sources, holder });
      const { storage, types } = held.contracts.holder.Holder.storageLayout;
      const members = types[storage[0].type].members.map((member) => ({
        ...member,
        slot: String(slotOf(namespace) + BigInt(member.slot)),
      }));
      for (const heir of contracts.filter((one) =>
        one.linearizedBaseContracts.includes(owner.id),
      )) {
        const layout = output.contracts[heir.path][heir.name].storageLayout;
        layout.storage.push(...members);
        layout.types = { ...types, ...layout.types };
      }
    }
  }
  return output;
}
