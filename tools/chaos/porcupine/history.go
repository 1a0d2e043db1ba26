package main

import (
	"fmt"
	"math"
	"math/bits"

	"github.com/anishathalye/porcupine"
)

// operation is one line of a history, as written by tools/chaos/linearizability/history.ts.
//
// Each write of a key stores or adds a different power of two. The bits of a value therefore name
// the writes that it consists of, and a value identifies its version. A patch adds its operand as
// a member of a document, which is recorded as the sum of its members. A touch gives a value
// another version, so a key must not have both touches and comparisons.
type operation struct {
	Client   int    `json:"client"`
	Node     string `json:"node"`
	Type     string `json:"type"`
	Key      string `json:"key"`
	Operand  int64  `json:"operand"`  // What a write stores or adds. Deletes and touches have none.
	Expected int64  `json:"expected"` // The value whose version was sent as If-Match.
	Value    int64  `json:"value"`    // What the key held after a successful operation.
	Outcome  string `json:"outcome"`
	CallNs   int64  `json:"callNs"`
	ReturnNs int64  `json:"returnNs"`
	Position *int   `json:"position"` // The place in a batch, if that has an order.

	// Only the keys of a group have transactions, checks and TTLs: see group.go.
	Group       string `json:"group"`
	Transaction int    `json:"transaction"` // A positive number that the steps of one share.
	TTLMs       int    `json:"ttlMs"`

	turn *turn
}

var operationTypes = map[string]struct{ hasOperand, isConditional bool }{
	"get":                {},
	"check":              {isConditional: true},
	"delete":             {},
	"put":                {hasOperand: true},
	"increment":          {hasOperand: true},
	"patch":              {hasOperand: true},
	"touch":              {isConditional: true},
	"create":             {hasOperand: true, isConditional: true},
	"compare-and-set":    {hasOperand: true, isConditional: true},
	"compare-and-delete": {isConditional: true},
}

// validate checks what the model assumes, given the earlier operations on its key or group.
func (op operation) validate(earlier []operation) error {
	traits, isKnown := operationTypes[op.Type]
	isDeterminate := op.Outcome == "ok" || op.Outcome == "not-applied" ||
		op.Outcome == "precondition-failed" && traits.isConditional
	mayDegrade := op.Transaction == 0 && (op.Type == "get" || op.Type == "put" || op.Type == "delete")

	switch {
	case !isKnown:
		return fmt.Errorf("unknown type %q", op.Type)
	case !isDeterminate && !op.isIndeterminate() && !(op.Outcome == "degraded" && mayDegrade):
		return fmt.Errorf("a %s cannot have the outcome %q", op.Type, op.Outcome)
	case traits.hasOperand != (bits.OnesCount64(uint64(op.Operand)) == 1):
		return fmt.Errorf("a %s cannot have the operand %d", op.Type, op.Operand)
	case op.Group == "" && (op.Transaction != 0 || op.Type == "check" || op.TTLMs != 0):
		return fmt.Errorf("%q has a transaction, a check or a TTL, but no group", op.Key)
	case op.ReturnNs < op.CallNs:
		return fmt.Errorf("returns at %d, before its call at %d", op.ReturnNs, op.CallNs)
	}

	for _, other := range earlier {
		if other.Key != op.Key {
			continue
		}
		if other.Operand&op.Operand != 0 {
			return fmt.Errorf("two writes of %q have the operand %d", op.Key, op.Operand)
		}
		if op.Type == "touch" && other.Expected != absent ||
			other.Type == "touch" && op.Expected != absent {
			return fmt.Errorf("%q has both a touch and a comparison", op.Key)
		}
	}
	return nil
}

// hasResult reports whether an operation has certainly run between its call and its return.
func (op operation) hasResult() bool {
	return op.Outcome == "ok" || op.Outcome == "precondition-failed"
}

// An indeterminate write takes effect at most once, at any time after its call.
func (op operation) isIndeterminate() bool {
	return op.Outcome == "partial" || op.Outcome == "unknown"
}

// hasDegradedWrite reports whether a write of a key has settled for less than a majority. It may
// then override later writes, or be missed by later reads, so the key has no guarantee, and
// neither has its group.
func hasDegradedWrite(history []operation) bool {
	for _, op := range history {
		if op.Outcome == "degraded" && op.Type != "get" {
			return true
		}
	}
	return false
}

func (op operation) isRead() bool {
	return op.Type == "get" || op.Type == "check"
}

// isAddition reports whether an operation adds its operand to the value instead of replacing it.
func (op operation) isAddition() bool {
	return op.Type == "increment" || op.Type == "patch"
}

func (op operation) String() string {
	text := op.Type
	if op.Expected != absent {
		text += fmt.Sprintf(" if %#x", op.Expected)
	}
	if op.Operand != 0 {
		text += fmt.Sprintf(" %#x", op.Operand)
	}
	if op.Outcome == "ok" {
		return fmt.Sprintf("%s via %s: %#x", text, op.Node, op.Value)
	}
	return fmt.Sprintf("%s via %s: %s", text, op.Node, op.Outcome)
}

// intervals gives each operation on one key the period in which it must take effect.
func intervals(history []operation) []porcupine.Operation {
	var observed int64
	for _, op := range history {
		if op.Outcome == "ok" {
			observed |= op.Value
		}
	}

	var result []porcupine.Operation
	for _, op := range assignTurns(history) {
		interval := porcupine.Operation{ClientId: op.Client, Input: op, Call: op.CallNs}

		switch {
		case op.hasResult():
			interval.Return = op.ReturnNs
		case op.Type == "get" || op.Type == "touch":
			// A failed read or touch, or a degraded read, proves nothing, and changed no value.
			continue
		case op.Outcome == "not-applied":
			// The write is omitted, so an operation that observed it has no explanation.
			continue
		case observed&op.Operand != 0:
			// The write has taken effect, although possibly after its client gave up.
			interval.Return = math.MaxInt64
		default:
			// The write becomes pending at its call: see register.pending.
			interval.Input = pendingWriteOf(op)
			interval.Return = op.CallNs
		}

		result = append(result, interval)
	}

	return result
}
