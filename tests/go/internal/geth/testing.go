package geth

import (
	"testing"

	"praline/tests/internal/check"
)

// StartFor runs a node until a test ends.
func StartFor(t testing.TB, options Options) *Node {
	t.Helper()
	node := check.Must(Start(options))(t)
	t.Cleanup(func() { check.NoError(t, node.Close()) })
	return node
}
