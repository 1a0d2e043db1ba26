package main

import (
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
)

// sequence parses operations of the form "outcome type [value]", none of which overlap.
func sequence(text string) []operation {
	var history []operation
	for index, step := range strings.Split(text, ",") {
		fields := strings.Fields(step)
		callNs := int64(10 * index)
		op := operation{Outcome: fields[0], Type: fields[1], CallNs: callNs, ReturnNs: callNs + 5}
		if len(fields) > 2 {
			op.Value = &fields[2]
		}

		history = append(history, op)
	}

	return history
}

func expectLinearizable(t *testing.T, expected bool, histories map[string]string) {
	for name, text := range histories {
		if porcupine.CheckOperations(registerModel, intervals(sequence(text))) != expected {
			t.Errorf("%s: expected linearizable=%v for %q", name, expected, text)
		}
	}
}

func TestAccepts(t *testing.T) {
	expectLinearizable(t, true, map[string]string{
		"successful operations": "ok get, ok put a, ok get a, ok delete, ok get",
		"failed read":           "ok put a, unknown get, ok get a",
		"late put":              "partial put a, ok put b, ok get b, ok get a",
		"late delete":           "unknown delete, ok get, ok put a, ok get a, ok get",
		"writes never applied":  "ok put a, unknown put b, partial delete, ok get a",
	})
}

func TestRejects(t *testing.T) {
	expectLinearizable(t, false, map[string]string{
		"lost put":               "ok put a, ok get",
		"lost delete":            "ok put a, ok delete, ok get a",
		"new value, then old":    "ok put a, partial put b, ok get b, ok get a",
		"absent, then old":       "ok put a, partial delete, ok get, ok get a",
		"not-applied put":        "not-applied put a, ok get a",
		"not-applied delete":     "ok put a, not-applied delete, ok get",
		"put before its call":    "ok get a, unknown put a",
		"delete before its call": "ok put a, ok get, unknown delete",
		"put applied twice":      "unknown put a, ok get a, ok put b, ok get a",
		"delete applied twice":   "ok put a, unknown delete, ok get, ok put b, ok get",
	})
}
