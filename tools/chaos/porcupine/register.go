package main

import (
	"fmt"
	"math"

	"github.com/anishathalye/porcupine"
)

// operation is one line of a history, as written by tools/chaos/linearizability/history.ts.
type operation struct {
	Client   int     `json:"client"`
	Node     string  `json:"node"`
	Type     string  `json:"type"`
	Key      string  `json:"key"`
	Value    *string `json:"value"` // Written by a put or returned by a get; nil if absent.
	Outcome  string  `json:"outcome"`
	CallNs   int64   `json:"callNs"`
	ReturnNs int64   `json:"returnNs"`
}

func (op operation) validate() error {
	switch {
	case op.Type != "get" && op.Type != "put" && op.Type != "delete":
		return fmt.Errorf("unknown type %q", op.Type)
	case op.Outcome != "ok" && op.Outcome != "not-applied" && !op.isIndeterminate():
		return fmt.Errorf("unknown outcome %q", op.Outcome)
	case op.Type == "put" && op.Value == nil:
		return fmt.Errorf("put of %q has no value", op.Key)
	case op.ReturnNs < op.CallNs:
		return fmt.Errorf("returns at %d, before its call at %d", op.ReturnNs, op.CallNs)
	}

	return nil
}

// An indeterminate write takes effect at most once, at any time after its call.
func (op operation) isIndeterminate() bool {
	return op.Outcome == "partial" || op.Outcome == "unknown"
}

// register is the sequential specification of one key.
type register struct {
	exists bool
	value  string

	// Indeterminate deletes that have been called and have not taken effect. Left open to the end
	// of the history, n of them would make the search try 2^n subsets. They are interchangeable,
	// so it is equivalent to count them and to apply one when a read has no other explanation.
	pendingDeletes int
}

// step reports whether the operation is legal in this state, and returns the next state.
func (r register) step(op operation) (bool, register) {
	switch {
	case op.Type == "put":
		return true, register{exists: true, value: *op.Value, pendingDeletes: r.pendingDeletes}
	case op.Type == "delete" && op.isIndeterminate():
		r.pendingDeletes++
		return true, r
	case op.Type == "delete":
		return true, register{pendingDeletes: r.pendingDeletes}
	case op.Value != nil:
		return r.exists && r.value == *op.Value, r
	case r.exists && r.pendingDeletes > 0:
		return true, register{pendingDeletes: r.pendingDeletes - 1}
	default:
		return !r.exists, r
	}
}

var registerModel = porcupine.Model{
	Init: func() any { return register{} },
	Step: func(state, input, _ any) (bool, any) {
		return state.(register).step(input.(operation))
	},
	DescribeState: func(state any) string { return fmt.Sprintf("%+v", state) },
	DescribeOperation: func(input, _ any) string {
		op := input.(operation)
		value := "(absent)"
		if op.Value != nil {
			value = *op.Value
		}

		return fmt.Sprintf("%s %s via %s: %s", op.Type, value, op.Node, op.Outcome)
	},
}

// intervals gives each operation on one key the period in which it must take effect.
func intervals(history []operation) []porcupine.Operation {
	observed := map[string]bool{}
	for _, op := range history {
		if op.Type == "get" && op.Outcome == "ok" && op.Value != nil {
			observed[*op.Value] = true
		}
	}

	var result []porcupine.Operation
	for _, op := range history {
		interval := porcupine.Operation{ClientId: op.Client, Input: op, Call: op.CallNs}

		switch {
		case op.Outcome == "ok":
			interval.Return = op.ReturnNs
		case op.Type == "get":
			// A failed read observed nothing.
			continue
		case op.Outcome == "not-applied":
			// The write is omitted, so a read that observed it has no explanation.
			continue
		case op.Type == "delete":
			// The delete becomes pending at its call: see register.pendingDeletes.
			interval.Return = op.CallNs
		case observed[*op.Value]:
			interval.Return = math.MaxInt64
		default:
			// An indeterminate put that no read observed can always be ordered last.
			continue
		}

		result = append(result, interval)
	}

	return result
}
