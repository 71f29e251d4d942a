import { buildModule } from '@nomicfoundation/hardhat-ignition/modules';

export default buildModule('Boxes', (module) => ({ box: module.contract('Box') }));
