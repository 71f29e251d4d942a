package answers

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"praline/tests/internal/check"
)

type (
	object = map[string]any
	list   = []any
)

// difference is a place at which two JSON values differ. Its path has `[]` for each index and `*`
// for each hexadecimal key, so that one pattern can name the place in any answer.
type difference struct {
	path, ours, theirs string
	place
}

// place has the two objects that differ at a key. In a list, theirNext follows geth's object.
type place struct {
	key                   string
	our, their, theirNext object
}

func (d difference) String() string {
	return fmt.Sprintf("%s: %.240s, but geth %.240s", d.path, d.ours, d.theirs)
}

var hexKey = regexp.MustCompile(`^(0x|[0-9a-f]{64})`)

func diffAnswers(ours, theirs object) []difference {
	if (ours["error"] == nil) != (theirs["error"] == nil) {
		return []difference{{"outcome", compact(ours), compact(theirs), place{}}}
	}
	return diffObjects("", ours, theirs)
}

func diff(path string, ours, theirs any) (found []difference) {
	switch ours := ours.(type) {
	case object:
		if theirs, ok := theirs.(object); ok {
			return diffObjects(path+".", ours, theirs)
		}
	case list:
		if theirs, ok := theirs.(list); ok {
			if len(ours) != len(theirs) {
				return diff(path+".length", len(ours), len(theirs))
			}
			for i := range ours {
				for _, inner := range diff(path+label(ours[i], theirs[i]), ours[i], theirs[i]) {
					if inner.theirNext == nil && i+1 < len(theirs) {
						inner.theirNext, _ = theirs[i+1].(object)
					}
					found = append(found, inner)
				}
			}
			return found
		}
	default:
		if ours == theirs {
			return nil
		}
	}
	return []difference{{path, compact(ours), compact(theirs), place{}}}
}

// label stands for an index. For a step of a trace, it says what the step does.
func label(ours, theirs any) string {
	our, _ := ours.(object)
	their, _ := theirs.(object)
	switch opcode, isStep := their["op"].(string); {
	case !isStep:
		return "[]"
	case our["error"] != nil || their["error"] != nil:
		return "[failed]"
	default:
		return "[" + opcode + "]"
	}
}

func diffObjects(prefix string, ours, theirs object) (found []difference) {
	// What lies under an address with a checksum should still be compared.
	for key, value := range theirs {
		if lower := strings.ToLower(key); lower != key && ours[lower] != nil {
			found = append(found, difference{prefix + "key", lower, key, place{}})
			theirs = with(theirs, object{lower: value})
			delete(theirs, key)
		}
	}
	both := maps.Clone(ours)
	maps.Copy(both, theirs)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		path, here := prefix+key, place{key: key, our: ours, their: theirs}
		if hexKey.MatchString(key) {
			path = prefix + "*"
		}
		if our, ok := ours[key]; !ok {
			found = append(found, difference{path, "absent", compact(theirs[key]), here})
		} else if their, ok := theirs[key]; !ok {
			found = append(found, difference{path, compact(our), "absent", here})
		} else {
			for _, inner := range diff(path, our, their) {
				if inner.our == nil {
					inner.place = here
				}
				found = append(found, inner)
			}
		}
	}
	return found
}

func compact(value any) string {
	text, err := json.Marshal(value)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

func TestDiffFindsEachKindOfDifference(t *testing.T) {
	ours := object{"0x1": list{1, 2}, "extra": nil, "kind": list{}, "same": 1, "short": list{}}
	theirs := object{"0x1": list{1, 3}, "kind": nil, "missing": 1, "same": 1, "short": list{1}}
	check.Equal(t, fmt.Sprint(diffAnswers(ours, theirs)), fmt.Sprint([]string{
		"*[]: 2, but geth 3",
		"extra: null, but geth absent",
		"kind: [], but geth null",
		"missing: absent, but geth 1",
		"short.length: 0, but geth 1",
	}))
}
