package main

// A transaction takes effect on all its keys at one moment, so keys that share transactions cannot
// be checked separately. A group of keys is instead one object, and every operation on one of them
// is a transaction of one step. A history is strictly serializable exactly if that object is
// linearizable (Herlihy and Wing, 1990, section 3.3).
//
// An indeterminate write stays open to the end of the history, so n of them make the search try 2^n
// subsets. The workload therefore abandons a group after a few.

import (
	"fmt"
	"math"
	"strings"

	"github.com/anishathalye/porcupine"
)

const maxGroupSize = 4

// cell is the state of one key of a group.
type cell struct {
	value int64

	// The moment at which a value expires is not linearizable, because each node judges it by its
	// own clock. Every transaction may therefore find a value that has a TTL either there or absent.
	hasTTL bool
}

// group is the sequential specification of several keys.
type group [maxGroupSize]cell

// step is an operation, with the index of its key in the group.
type step struct {
	operation
	slot int
}

type transaction []step

// outcome derives that of a transaction from its steps. In a refused one, only the step that has
// failed has a result.
func (tx transaction) outcome() string {
	for _, step := range tx {
		if step.hasResult() {
			return step.Outcome
		}
	}
	return tx[0].Outcome
}

func (tx transaction) isReadOnly() bool {
	for _, step := range tx {
		if !step.isRead() {
			return false
		}
	}
	return true
}

func (tx transaction) String() string {
	var texts []string
	for _, step := range tx {
		texts = append(texts, fmt.Sprintf("%s: %v", step.Key, step.operation))
	}
	return strings.Join(texts, "; ")
}

// views returns what a transaction may find in a group: each value with a TTL may have expired.
func (g group) views() []group {
	views := []group{g}
	for slot := range g {
		if !g[slot].hasTTL {
			continue
		}
		for _, view := range views {
			view[slot] = cell{}
			views = append(views, view)
		}
	}
	return views
}

// run returns the group after a transaction that finds a view of it, and whether the responses are
// legal for that view.
func (g group) run(tx transaction, view group) (next group, isLegal bool) {
	next = g
	for _, step := range tx {
		found := view[step.slot]
		value, isLegal := apply(found.value, step.operation)

		switch {
		case step.Outcome == "precondition-failed":
			// All earlier steps have passed, and are undone.
			return g, isLegal
		case !isLegal:
			// An indeterminate transaction may have been refused.
			return g, tx.outcome() != "ok" && tx.outcome() != "precondition-failed"
		case !step.isRead():
			written := cell{value, step.TTLMs > 0 || step.isAddition() && found.hasTTL}
			view[step.slot], next[step.slot] = written, written
		}
	}
	return next, true
}

var groupModel = (&porcupine.NondeterministicModel{
	Init: func() []any { return []any{group{}} },
	Step: func(state, input, _ any) []any {
		g := state.(group)
		var successors []any
		for _, view := range g.views() {
			if next, isLegal := g.run(input.(transaction), view); isLegal {
				successors = append(successors, next)
			}
		}
		return successors
	},
	Equal:             func(a, b any) bool { return a == b },
	DescribeState:     func(state any) string { return fmt.Sprintf("%+v", state) },
	DescribeOperation: func(input, _ any) string { return input.(transaction).String() },
}).ToModel()

// transactionsOf joins the steps of each transaction, which are adjacent in a history.
func transactionsOf(history []operation) ([]transaction, error) {
	var result []transaction
	slots := map[string]int{}

	for index, op := range history {
		if _, isKnown := slots[op.Key]; !isKnown {
			slots[op.Key] = len(slots)
		}
		if len(slots) > maxGroupSize {
			return nil, fmt.Errorf("%q has more than %d keys", op.Group, maxGroupSize)
		}

		if op.Transaction == 0 || index == 0 || op.Transaction != history[index-1].Transaction {
			result = append(result, nil)
		}
		last := &result[len(result)-1]
		*last = append(*last, step{op, slots[op.Key]})
	}
	return result, nil
}

// groupIntervals gives each transaction of one group the period in which it must take effect.
func groupIntervals(history []operation) ([]porcupine.Operation, error) {
	transactions, err := transactionsOf(history)

	var result []porcupine.Operation
	for _, tx := range transactions {
		first := tx[0]
		interval := porcupine.Operation{ClientId: first.Client, Input: tx, Call: first.CallNs}

		switch outcome := tx.outcome(); {
		case outcome == "ok" || outcome == "precondition-failed":
			interval.Return = first.ReturnNs
		case outcome == "not-applied" || tx.isReadOnly():
			continue
		default:
			// If it never takes effect, it can come after all others.
			interval.Return = math.MaxInt64
		}

		result = append(result, interval)
	}
	return result, err
}
