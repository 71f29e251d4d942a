// Package answers asks Praline and geth the same questions about the same chain, and compares their
// whole answers. Each difference must have a reason in differences_test.go.
package answers

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/ethereum/go-ethereum/rpc"

	"praline/tests/internal/check"
	"praline/tests/internal/geth"
)

var verbose = flag.Bool("answers", false, "print both whole answers with each difference")

func TestAnswers(t *testing.T) {
	report := report{
		matched: map[*regexp.Regexp]bool{}, candidates: map[string][]excuse{}, tried: map[string]int{},
	}
	skippedAny := false
	for _, hardfork := range []string{geth.DefaultHardfork, "amsterdam"} {
		twins := startTwins(t, hardfork)
		first := twins.survey(t)
		for _, round := range []*survey{first, twins.pendingSurvey(t)} {
			for _, method := range round.methods {
				ran := false
				t.Run(hardfork+"/"+method, func(t *testing.T) {
					ran = true
					report.compare(t, twins, hardfork, method, round.questions[method])
				})
				skippedAny = skippedAny || !ran
			}
		}
		t.Run(hardfork+"/each shared method is compared", func(t *testing.T) {
			checkCoverage(t, twins.geth, first)
		})
	}
	t.Logf("%d requests, of which %d got identical answers", report.asked, report.identical)

	t.Run("no known difference is stale", func(t *testing.T) {
		if skippedAny {
			t.Skip("only a whole run meets every difference")
		}
		for _, known := range knownDifferences {
			for _, excuse := range known.excuses {
				if !report.matched[excuse.pattern] {
					t.Errorf("nothing matches %s any more: %s", excuse.pattern, known.reason)
				}
			}
		}
		for _, lie := range falseAnswers {
			if report.tried[lie.name] == 0 {
				t.Errorf("no question leads to the false answer %q", lie.name)
			}
		}
	})
}

type report struct {
	asked, identical int
	matched          map[*regexp.Regexp]bool
	// candidates remembers lines, because a trace repeats the same difference at each step.
	candidates map[string][]excuse
	// tried counts the uses of each false answer.
	tried map[string]int
}

var numbers = regexp.MustCompile(`0x[[:xdigit:]]*|\d+`)

// compare reports one example of each kind of difference that has no reason.
func (r *report) compare(t *testing.T, twins *twins, hardfork, method string, questions []question) {
	reported := map[string]bool{}
	for i, question := range questions {
		node := twins.cluster.Nodes[i%len(twins.cluster.Nodes)]
		ours, theirs := question.putTo(t, node.RPC, method), question.putTo(t, twins.geth, method)
		title := fmt.Sprintf("%s %s (%s)", hardfork, method, question.topic)
		answered := exchange{t, twins, title, question.params, ours, theirs}
		r.asked++
		if reflect.DeepEqual(ours, theirs) {
			r.identical++
		}
		for _, line := range r.unexcused(answered) {
			if kind := numbers.ReplaceAllString(line, ""); !reported[kind] {
				reported[kind] = true
				t.Errorf("%s\nparams: %.600s", line, compact(question.params))
				if *verbose {
					t.Logf("\nPraline: %s\ngeth: %s", compact(ours), compact(theirs))
				}
			}
		}
		r.tryFalseAnswers(answered)
	}
}

// unexcused returns a line for each difference that has no reason.
func (r *report) unexcused(answered exchange) (lines []string) {
	for _, difference := range diffAnswers(answered.ourAnswer, answered.theirAnswer) {
		line := answered.title + " " + difference.String()
		if r.candidates[line] == nil {
			r.candidates[line] = excusesMatching(line)
		}
		holds := func(excuse excuse) bool { return excuse.holds(evidence{answered, difference}) }
		if i := slices.IndexFunc(r.candidates[line], holds); i >= 0 {
			r.matched[r.candidates[line][i].pattern] = true
		} else {
			lines = append(lines, line)
		}
	}
	return lines
}

// checkCoverage reads the manual's method table, which is generated from the program.
func checkCoverage(t *testing.T, geth *rpc.Client, survey *survey) {
	table := check.Must(os.ReadFile("../../../docs/rpc.md"))(t)
	servedByPraline := regexp.MustCompile("(?m)^\\| `(\\w+)` \\|.*\\| ✓ \\| \\w+ \\|$")
	listed := slices.AppendSeq(slices.Clone(survey.methods), maps.Keys(notCompared))
	for _, row := range servedByPraline.FindAllStringSubmatch(string(table), -1) {
		if method := row[1]; !serves(geth, method) {
			continue
		} else if i := slices.Index(listed, method); i >= 0 {
			listed = slices.Delete(listed, i, i+1)
		} else {
			t.Errorf("both nodes serve %s, but it has neither questions nor an exemption", method)
		}
	}
	if len(listed) > 0 {
		t.Errorf("these are listed twice, or only one node serves them: %v", listed)
	}
	t.Logf("%d methods are compared, and %d are exempt", len(survey.methods), len(notCompared))
}

// serves passes too many parameters, so that the method never runs.
func serves(client *rpc.Client, method string) bool {
	const methodNotFound = -32601
	var refusal rpc.Error
	err := client.Call(nil, method, make([]any, 16)...)
	return errors.As(err, &refusal) && refusal.ErrorCode() != methodNotFound
}
