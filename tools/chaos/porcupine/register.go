package main

import (
	"fmt"
	"math"

	"github.com/anishathalye/porcupine"
)

const (
	absent int64 = 0
	// unobserved stands for every value that no client has seen. Additions leave it negative.
	unobserved int64 = math.MinInt64
)

// register is the sequential specification of one key.
type register struct {
	value int64

	// Indeterminate writes that have been called, and whose value no client ever sees. One of them
	// may still be why a key is absent or a precondition fails. Left open to the end of the history,
	// n of them would make the search try 2^n subsets. It is equivalent to apply one only when an
	// operation has no other explanation, because a write can always be postponed until then.
	pending []pendingWrite

	progress progress
}

// pendingWrite omits the operand, which makes most pending writes interchangeable.
type pendingWrite struct {
	isConditional bool
	expected      int64
	result        int64 // Either absent or unobserved.
}

func pendingWriteOf(op operation) pendingWrite {
	write := pendingWrite{operationTypes[op.Type].isConditional, op.Expected, unobserved}
	if op.Operand == 0 {
		write.result = absent
	}
	return write
}

// apply returns the value after an operation, and whether its response is legal for this value.
// Without a response, only its precondition can make an operation illegal.
func apply(value int64, op operation) (next int64, isLegal bool) {
	switch {
	case op.Type == "touch":
		// A touch keeps the value, and is refused exactly if there is none.
		return value, (value == absent) == (op.Outcome == "precondition-failed")
	case op.Outcome == "precondition-failed":
		return value, value != op.Expected
	case op.Type == "get":
		return value, op.Outcome != "ok" || value == op.Value
	case op.Type == "check":
		return value, value == op.Expected
	case op.isAddition():
		sum := value + op.Operand
		return sum, op.Outcome != "ok" || sum == op.Value
	case operationTypes[op.Type].isConditional:
		// A create expects the key to be absent, and a delete stores that.
		return op.Operand, value == op.Expected
	default:
		return op.Operand, true
	}
}

// step returns the registers that can follow an operation, or none if the operation is illegal.
func (r register) step(op operation) []any {
	advanced, isInOrder := r.progress.advance(op.turn)
	if !isInOrder {
		return nil
	}

	var successors []any
	if next, isLegal := apply(r.value, op); isLegal {
		successors = append(successors, register{next, r.pending, advanced})

		// Only an addition without a response can have another result after a pending write.
		if !op.isAddition() || !op.isIndeterminate() {
			return successors
		}
	}

	tried := map[pendingWrite]bool{}
	for index, write := range r.pending {
		if tried[write] || write.isConditional && write.expected != r.value {
			continue
		}
		tried[write] = true

		if next, isLegal := apply(write.result, op); isLegal {
			remaining := concat(r.pending[:index], r.pending[index+1:]...)
			successors = append(successors, register{next, remaining, advanced})
		}
	}
	return successors
}

func (r register) equals(other register) bool {
	if r.value != other.value || r.progress != other.progress || len(r.pending) != len(other.pending) {
		return false
	}
	for index, write := range r.pending {
		if write != other.pending[index] {
			return false
		}
	}
	return true
}

// concat always copies, because the search returns to earlier registers.
func concat(writes []pendingWrite, others ...pendingWrite) []pendingWrite {
	return append(append([]pendingWrite{}, writes...), others...)
}

var registerModel = (&porcupine.NondeterministicModel{
	Init: func() []any { return []any{register{}} },
	Step: func(state, input, _ any) []any {
		r := state.(register)
		if write, isPending := input.(pendingWrite); isPending {
			return []any{register{r.value, concat(r.pending, write), r.progress}}
		}
		return r.step(input.(operation))
	},
	Equal: func(a, b any) bool { return a.(register).equals(b.(register)) },
	DescribeState: func(state any) string {
		r := state.(register)
		return fmt.Sprintf("%#x, with %d pending writes", r.value, len(r.pending))
	},
	DescribeOperation: func(input, _ any) string {
		if write, isPending := input.(pendingWrite); isPending {
			return fmt.Sprintf("pending %+v", write)
		}
		return input.(operation).String()
	},
}).ToModel()
