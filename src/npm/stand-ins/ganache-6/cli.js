#!/usr/bin/env node
// The command. It has the same path as in ganache's package, because some scripts name the file.

require('praline-node/lib/ganache/command.cjs').runLike('ganache-6');
