// Checks a history of reads, writes, updates and transactions for linearizability with Porcupine.
//
//	go run . /path/to/history.ndjson
//
// Keys are checked separately, because linearizability is a local property (Herlihy and Wing,
// 1990, section 3.1). A group of keys with transactions counts as one key. The verdict is printed
// as JSON, and each violation is rendered as an HTML timeline beside the history. A non-zero exit
// code means that there is no verdict.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/anishathalye/porcupine"
)

const timeoutPerKey = time.Minute

type violation struct {
	Key      string `json:"key"`
	Timeline string `json:"timeline"`
}

type verdict struct {
	Keys         int         `json:"keys"`   // The number of keys that were checked.
	Groups       int         `json:"groups"` // How many of those were groups.
	DegradedKeys int         `json:"degradedKeys"`
	Violations   []violation `json:"violations"`
	Undecided    []string    `json:"undecided"` // Keys whose search timed out.
}

func readHistoryByKey(path string) (map[string][]operation, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	byKey := map[string][]operation{}
	decoder := json.NewDecoder(file)
	for line := 1; ; line++ {
		var op operation
		err := decoder.Decode(&op)
		if err == io.EOF {
			return byKey, nil
		}

		key := op.Key
		if op.Group != "" {
			key = op.Group
		}
		if err == nil {
			err = op.validate(byKey[key])
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, line, err)
		}

		byKey[key] = append(byKey[key], op)
	}
}

// modelOf returns the specification of a key or a group, and the operations that must fit it.
func modelOf(history []operation) (porcupine.Model, []porcupine.Operation, error) {
	if history[0].Group == "" {
		return registerModel, intervals(history), nil
	}
	operations, err := groupIntervals(history)
	return groupModel, operations, err
}

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("Usage: go run . <history.ndjson>")
	}

	path := os.Args[1]
	byKey, err := readHistoryByKey(path)
	if err != nil {
		log.Fatalf("Cannot read the history: %v", err)
	}

	result := verdict{Violations: []violation{}, Undecided: []string{}}
	for key, history := range byKey {
		if hasDegradedWrite(history) {
			result.DegradedKeys++
			continue
		}

		result.Keys++
		if history[0].Group != "" {
			result.Groups++
		}

		model, operations, err := modelOf(history)
		if err != nil {
			log.Fatalf("Cannot check the history: %v", err)
		}
		status, info := porcupine.CheckOperationsVerbose(model, operations, timeoutPerKey)

		switch status {
		case porcupine.Unknown:
			result.Undecided = append(result.Undecided, key)
		case porcupine.Illegal:
			timeline := filepath.Join(filepath.Dir(path), url.QueryEscape(key)+".html")
			if err := porcupine.VisualizePath(model, info, timeline); err != nil {
				log.Fatalf("Cannot render the violation on %q: %v", key, err)
			}

			result.Violations = append(result.Violations, violation{key, timeline})
		}
	}

	if err := json.NewEncoder(os.Stdout).Encode(result); err != nil {
		log.Fatalf("Cannot print the verdict: %v", err)
	}
}
