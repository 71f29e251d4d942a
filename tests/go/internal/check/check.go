// Package check has the assertions that the suites share.
package check

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Patience bounds each wait for an event. It is generous, because test machines are often busy.
const Patience = time.Minute

// NoError ends the test if there is an error.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Must unwraps a result, or ends the test: Must(client.ChainID(ctx))(t). The test comes last
// because Go only spreads a call's results over a whole argument list.
func Must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		NoError(t, err)
		return value
	}
}

// Equal ends the test if the values differ.
func Equal[T comparable](t testing.TB, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// Receive waits for the next value of a channel.
func Receive[T any](t testing.TB, values <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-values:
	case <-time.After(Patience):
		t.Fatalf("no %T arrived", value)
	}
	return value
}

// Eventually polls a condition that no event announces.
func Eventually(t testing.TB, subject string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(Patience); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("gave up waiting for %s", subject)
		}
	}
}

// Contains ends the test unless a value, as fmt prints it, contains a text.
func Contains(t testing.TB, value any, text string) {
	t.Helper()
	if printed := fmt.Sprint(value); !strings.Contains(printed, text) {
		t.Fatalf("%.300q lacks %q", printed, text)
	}
}
