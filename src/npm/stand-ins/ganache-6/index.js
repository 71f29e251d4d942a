// Node finds the named exports for ES modules through this form.

module.exports = require('praline-node/lib/ganache/api6.cjs');
