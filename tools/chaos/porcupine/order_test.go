package main

import (
	"testing"

	"github.com/anishathalye/porcupine"
)

func TestOrderOfBatch(t *testing.T) {
	// The first operations of each history overlap, and have the given positions.
	for name, test := range map[string]struct {
		text      string
		positions []int
		expected  bool
	}{
		"in order":              {"ok put 1, ok put 2, ok get =2", []int{0, 1}, true},
		"swapped puts":          {"ok put 1, ok put 2, ok get =1", []int{0, 1}, false},
		"swapped increments":    {"ok increment 1 =3, ok increment 2 =2", []int{0, 1}, false},
		"read sees a later put": {"ok get =1, ok put 1", []int{0, 1}, false},
		"equal positions":       {"ok put 1, ok get =1, ok get", []int{0, 0, 0}, true},
		"late unknown put":      {"unknown put 1, ok put 2, ok get =1", []int{0, 1}, true},
		"swap across a failure": {"ok put 1, not-applied put 2, ok put 4, ok get =1", []int{0, 1, 2}, false},
	} {
		history := sequence(test.text)
		for index := range test.positions {
			op := &history[index]
			op.CallNs, op.ReturnNs, op.Position = 0, 5, &test.positions[index]
		}

		if porcupine.CheckOperations(registerModel, intervals(history)) != test.expected {
			t.Errorf("%s: expected linearizable=%v for %q", name, test.expected, test.text)
		}
	}
}
