package clients

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common/hexutil"

	"praline/tests/internal/check"
)

// Go encodes a field without a tag under its capitalized name, and geth ignores the case of keys.
func TestKeysMatchInAnyLetterCase(t *testing.T) {
	key := regexp.MustCompile(`"[a-zA-Z]+":`)
	onEachChain(t, func(t *testing.T, c chain) {
		first := c.payBob(t, 1)
		c.payBob(t, 2)
		call := fmt.Sprintf(
			`{"to": "%v", "accessList": [{"address": "%[1]v", "storageKeys": []}]}`, bob)
		state := fmt.Sprintf(`{"%v": {"code": "%v"}}`, bob, hexutil.Bytes(clockCode))
		block := `{"time": "0xf0000000"}`
		for method, params := range map[string]string{
			"eth_call":       fmt.Sprintf(`[%s, "latest", %s, %s]`, call, state, block),
			"eth_getBalance": fmt.Sprintf(`["%v", {"blockHash": "%v"}]`, alice, first.BlockHash),
			"eth_getLogs":    fmt.Sprintf(`[{"fromBlock": "0x0", "address": "%v"}]`, c.token),
			"eth_simulateV1": fmt.Sprintf(`[{"returnFullTransactions": true, "blockStateCalls":
				[{"calls": [%s], "stateOverrides": %s, "blockOverrides": %s}]}]`, call, state, block),
			"debug_traceTransaction": fmt.Sprintf(
				`["%v", {"tracer": "callTracer", "tracerConfig": {"withLog": true}}]`, first.TxHash),
		} {
			t.Run(method, func(t *testing.T) {
				ask := func(params string) string {
					var list []any
					var result json.RawMessage
					check.NoError(t, json.Unmarshal([]byte(params), &list))
					check.NoError(t, c.reader.Client().Call(&result, method, list...))
					return string(result)
				}
				want := ask(params)
				for _, change := range []func(string) string{strings.ToUpper, strings.ToLower} {
					changed := key.ReplaceAllStringFunc(params, change)
					if got := ask(changed); got != want {
						t.Errorf("%s\ngot  %.300s\nwant %.300s", changed, got, want)
					}
				}
			})
		}
	})
}
