package answers

import (
	"strings"

	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/rlp"

	"praline/tests/internal/check"
)

func tracer(name string, enabled ...string) object {
	config := object{}
	for _, option := range enabled {
		config[option] = true
	}
	return object{"tracer": name, "tracerConfig": config}
}

// tracers has each of geth's native tracers, and each of their options.
var tracers = map[string]object{
	"steps":          {},
	"steps memory":   {"enableMemory": true, "enableReturnData": true, "disableStack": true},
	"steps bare":     {"disableStack": true, "disableStorage": true},
	"call":           tracer("callTracer"),
	"call logs":      tracer("callTracer", "withLog"),
	"call top":       tracer("callTracer", "onlyTopCall"),
	"flat":           tracer("flatCallTracer"),
	"flat parity":    tracer("flatCallTracer", "convertParityErrors", "includePrecompiles"),
	"prestate":       tracer("prestateTracer"),
	"prestate diff":  tracer("prestateTracer", "diffMode"),
	"prestate bare":  tracer("prestateTracer", "disableCode", "disableStorage"),
	"prestate empty": tracer("prestateTracer", "includeEmpty"),
	"4byte":          tracer("4byteTracer"),
	"noop":           tracer("noopTracer"),
	"erc7562":        tracer("erc7562Tracer", "withLog"),
	"preimages":      tracer("keccak256PreimageTracer"),
	"mux": {
		"tracer":       "muxTracer",
		"tracerConfig": object{"4byteTracer": object{}, "callTracer": object{"onlyTopCall": true}},
	},
}

// traits extends a topic, so that a known difference can name the transactions that it affects.
func (s *survey) traits(tx *types.Transaction) (traits string) {
	var frames list
	check.NoError(s.t, s.geth.Call(&frames, "debug_traceTransaction", tx.Hash(), tracers["flat"]))
	if strings.Contains(compact(frames), "out of gas") {
		traits += ", out of gas"
	}
	if s.refusesACreation(tx) {
		traits += ", refused creation"
	}
	if tx.Type() == types.SetCodeTxType {
		traits += ", authorizations"
	}
	return traits
}

// refusesACreation looks at steps, because an unfunded creation has no frame under Amsterdam.
func (s *survey) refusesACreation(tx *types.Transaction) bool {
	var trace struct {
		StructLogs []struct {
			Op    string
			Depth int
		}
	}
	options := tracers["steps bare"]
	check.NoError(s.t, s.geth.Call(&trace, "debug_traceTransaction", tx.Hash(), options))
	for steps := trace.StructLogs; len(steps) > 1; steps = steps[1:] {
		if strings.HasPrefix(steps[0].Op, "CREATE") && steps[1].Depth <= steps[0].Depth {
			return true
		}
	}
	return false
}

func (s *survey) aboutTraces() {
	call := with(s.tokenTransfer(alice), object{"gas": "0x100000"})
	// The first blocks deploy Uniswap, and their steps with memory are too large to compare.
	for _, block := range s.blocks[5:] {
		for _, tx := range block.Transactions() {
			traits := s.traits(tx)
			for topic, options := range tracers {
				s.ask("debug_traceTransaction", topic+traits, tx.Hash(), options)
			}
		}
	}
	sample := s.blocks[4]
	encoded := hexutil.Bytes(check.Must(rlp.EncodeToBytes(sample))(s.t))
	for topic, options := range tracers {
		s.ask("debug_traceBlockByNumber", topic, number(sample), options)
		s.ask("debug_traceBlockByHash", topic, sample.Hash(), options)
		s.ask("debug_traceBlock", topic, encoded, options)
		s.ask("debug_traceCall", topic, call, "latest", options)
	}
	calls := tracers["call"]
	s.ask("debug_traceCall", "call index", call, "0x5", with(calls, object{"txIndex": "0x1"}))
	s.ask("debug_traceCall", "call overrides", with(call, object{"to": nobody}), "latest",
		with(calls, object{"stateOverrides": stateOverrides, "blockOverrides": blockOverrides}))
	s.ask("debug_traceCall", "unknown", call, futureBlock)
	s.ask("debug_traceTransaction", "unknown", unknownHash)
	s.ask("debug_traceBlockByHash", "unknown", unknownHash)
	s.ask("debug_traceBlockByNumber", "unknown", futureBlock)
	s.ask("debug_traceBlockByNumber", "genesis", "0x0")
}
