// Tally prints the output of `go test -json`, and records the counts for scripts/test.sh under the
// name in its argument. A test with subtests does not count itself, unless it fails on its own.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"path"
	"strings"
)

func main() {
	counts, lastMessage := map[string]int{}, map[string]string{}
	hasChild, hasFailedChild := map[string]bool{}, map[string]bool{}
	for events := json.NewDecoder(os.Stdin); events.More(); {
		var event struct{ Action, Package, Test, Output string }
		if err := events.Decode(&event); err != nil {
			log.Fatal(err)
		}
		test := path.Join(event.Package, event.Test)
		switch event.Action {
		case "output", "build-output":
			if !strings.HasPrefix(event.Output, "=== ") {
				fmt.Print(event.Output)
			}
			if message := strings.TrimSpace(event.Output); !strings.HasPrefix(message, "--- ") {
				lastMessage[test] = message
			}
		case "pass", "fail", "skip":
			failed := event.Action == "fail"
			if failed && !hasFailedChild[test] || event.Test != "" && !hasChild[test] {
				counts[event.Action]++
				if event.Action == "skip" {
					record("PRALINE_SKIPS", event.Test+":", lastMessage[test])
				}
			}
			for parent := path.Dir(test); parent != "."; parent = path.Dir(parent) {
				hasChild[parent] = true
				hasFailedChild[parent] = hasFailedChild[parent] || failed
			}
		}
	}
	record("PRALINE_COUNTS", os.Args[1], counts["pass"], counts["fail"], counts["skip"])
}

// record prints a line, and appends it to the file that a variable names.
func record(variable string, words ...any) {
	fmt.Println(words...)
	if name := os.Getenv(variable); name != "" {
		file, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			log.Fatal(err)
		}
		defer file.Close()
		fmt.Fprintln(file, words...)
	}
}
