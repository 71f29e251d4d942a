package answers

import (
	"encoding/json"
	"regexp"

	"praline/tests/internal/check"
)

// falseAnswer spoils Praline's answers to some questions, by replacing a part of their JSON.
type falseAnswer struct {
	name            string
	questions, part *regexp.Regexp
	replacement     string
}

func lie(name, questions, part, replacement string) falseAnswer {
	return falseAnswer{name, regexp.MustCompile(questions), regexp.MustCompile(part), replacement}
}

// falseAnswers are aimed at the known differences, none of which may excuse them.
var falseAnswers = []falseAnswer{
	lie("an estimate of 1", `eth_estimateGas \(seeded`, `"result":"\w+"`, `"result":"0x1"`),
	lie("a huge estimate", `eth_estimateGas \(seeded`, `("result":"0x\w{4})"`, `${1}00"`),
	lie("an internal error", `estimateGas \(seeded below`, `^.*$`, `{"error":{"code":-32603}}`),
	// This spares a step with an `error`, for which geth itself may report no cost.
	lie("a free SSTORE", `amsterdam .*\(steps bare`,
		`("depth":\d+,"gas":\d+,"gasCost":)\d+(,"op":"SSTORE")`, `${1}0$2`),
	lie("a failing step", `\(steps bare`, `("op":"SSTORE")`, `$1,"error":"invalid jump"`),
	lie("a wrong refund", `\(steps bare`, `("op":"SSTORE","pc":\d+,"refund":)`, `${1}1`),
	lie("a missing sender", `\(prestate bare.*auth`, `,"0x\w+":{"balance":"0x\w{18,}"[^{}]*}`, ``),
	lie("a failing precompile", `Transaction \(call top\)`, `("from")`, `"error":"precompile failed",$1`),
	lie("no revert", `eth_call \(reason`, `"execution reverted[^"]*"`, `"precompile failed"`),
	lie("a price of zero", `eth_gasPrice|eth_maxPriority`, `"0x\w+"`, `"0x0"`),
	lie("a reward of null", `amsterdam eth_feeHistory`, `\],\["0x\w+"`, `],[null`),
	lie("nothing to sign", `eth_fillTransaction`, `"raw":"\w+"`, `"raw":"0x"`),
	lie("no log index", `eth_simulateV1 \(seeded`, `"logIndex":"\w+",`, ``),
	lie("an unknown method", `\(unknown`, `"\w+ not found"`, `"Method not found"`),
	lie("a capped call", `amsterdam eth_call \(reservoir`, `"0x\w+"`, `"0xff0000"`),
	lie("a wrong balance", `eth_getBlockAccessList`, `("value":"0x)`, `${1}1`),
	lie("a wrong pending time", `Number \(pending`, `"timestamp":"\w+"`, `"timestamp":"0x1"`),
}

// triesMax bounds the time that each false answer takes.
const triesMax = 25

func (r *report) tryFalseAnswers(answered exchange) {
	for _, lie := range falseAnswers {
		if r.tried[lie.name] == triesMax || !lie.questions.MatchString(answered.title) {
			continue
		}
		truth := compact(answered.ourAnswer)
		text := lie.part.ReplaceAllString(truth, lie.replacement)
		if text == truth {
			continue
		}
		r.tried[lie.name]++
		spoiled := answered
		spoiled.ourAnswer = nil
		check.NoError(answered.t, json.Unmarshal([]byte(text), &spoiled.ourAnswer))
		if len(r.unexcused(spoiled)) == 0 {
			answered.t.Errorf("%s: the false answer %q is excused", answered.title, lie.name)
		}
	}
}
