package runner

import "testing"

func TestEachRegistrationMethodIsListedOnce(t *testing.T) {
	list := ""
	for _, method := range []string{"peer memory", "peer memory", "off", "peer memory", "dma-buf", "off"} {
		list = addMethod(list, method)
	}
	if want := "peer memory/off/dma-buf"; list != want {
		t.Errorf("got %q, expected %q", list, want)
	}
}
