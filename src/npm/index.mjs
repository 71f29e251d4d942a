import api from './index.cjs';

export const { server, provider, cluster, chaos, OptionError, ProviderRpcError, ServerStatus } = api;
export default api;
