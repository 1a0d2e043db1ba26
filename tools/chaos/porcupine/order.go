package main

// The operations of a batch share one interval, within which linearizability alone would allow any
// order. A batch also promises to run the operations of a key in sequence, so the model counts how
// many of each batch have taken effect, and admits an operation only after its predecessors.
//
// A write without a definite result is exempt, because it may take effect at any later time.

// turn is the place of an operation in its batch.
type turn struct {
	batch        int // An index into progress.
	predecessors int
}

// progress has one byte for each batch: the number of its operations that have taken effect.
type progress string

// assignTurns returns a copy of one key's history, with a turn for each ordered operation.
func assignTurns(history []operation) []operation {
	type request struct {
		client int
		callNs int64
	}
	members := map[request][]int{}
	for index, op := range history {
		if op.Position != nil && op.hasResult() {
			id := request{op.Client, op.CallNs}
			members[id] = append(members[id], index)
		}
	}

	result := append([]operation{}, history...)
	batch := 0
	for _, indexes := range members {
		if len(indexes) == 1 {
			continue
		}
		for _, index := range indexes {
			place := &turn{batch: batch}
			for _, other := range indexes {
				if *history[other].Position < *history[index].Position {
					place.predecessors++
				}
			}
			result[index].turn = place
		}
		batch++
	}
	return result
}

// advance returns the progress after an operation, and whether its predecessors have taken effect.
func (p progress) advance(place *turn) (next progress, isInOrder bool) {
	if place == nil {
		return p, true
	}

	counts := []byte(p)
	for len(counts) <= place.batch {
		counts = append(counts, 0)
	}
	isInOrder = int(counts[place.batch]) >= place.predecessors
	counts[place.batch]++
	return progress(counts), isInOrder
}
