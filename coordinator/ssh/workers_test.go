package ssh

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestTwoNamesOfOneMachineAreRefused(t *testing.T) {
	for machines, want := range map[string]string{"a b c": "", "a b a": "n0 and n2", "a b b": "n1 and n2"} {
		var w Workers
		for i, machine := range strings.Fields(machines) {
			x := &worker{ready: Ready{Machine: machine}, connection: &connection{}}
			x.Name = fmt.Sprint("n", i)
			w.all = append(w.all, x)
		}
		if err := w.checkDistinct(); errors.Is(err, ErrSameMachine) != (want != "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("machines %s: %v", machines, err)
		}
	}
}
