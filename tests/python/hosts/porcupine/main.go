// Reads transactions as JSON, and prints Ok, Illegal or Unknown. All registers together are one object, so a
// linearizable history is a strictly serializable one.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

type registers [4]int64

type transaction struct {
	Id, Began, Ended int64
	Reads            map[int]int64
	Writes           []int
}

func step(state, input, _ any) (bool, any) {
	next, t := state.(registers), input.(transaction)
	for key, value := range t.Reads {
		if next[key] != value {
			return false, next
		}
	}
	for _, key := range t.Writes {
		next[key] = t.Id
	}
	return true, next
}

func main() {
	var all []transaction
	if err := json.NewDecoder(os.Stdin).Decode(&all); err != nil {
		log.Fatal(err)
	}
	var history []porcupine.Operation
	for _, t := range all {
		history = append(history, porcupine.Operation{Input: t, Call: t.Began, Return: t.Ended})
	}
	model := porcupine.Model{Init: func() any { return registers{} }, Step: step}
	fmt.Print(porcupine.CheckOperationsTimeout(model, history, 5*time.Minute))
}
