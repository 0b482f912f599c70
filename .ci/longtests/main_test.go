package main

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestLongTests(t *testing.T) {
	got, packages, err := longTests(fstest.MapFS{
		"helper/helper.go": {Data: []byte(`package helper
import "testing"
type Suite[T any] struct{}
func (*Suite[T]) Run() { _ = testing.Short() }
func New() *Suite[int] { return nil }
func Plain() {}`)},
		"a/a_test.go": {Data: []byte(`package a_test
import ("testing"; h "busbw/helper")
var table = []func() bool{short}
func short() bool { return testing.Short() }
func TestDirect(t *testing.T) { if testing.Short() {} }
func FuzzByVariable(f *testing.F) { _ = table }
func TestByMethod(t *testing.T) { h.New().Run() }
func TestSame(t *testing.T) { h.Plain(); Same(); t.Run("", nil) }`)},
		"a/a.go": {Data: []byte(`package a
func Same() { short := 1; _ = short }`)},
		"b/b_test.go": {Data: []byte(`package b
func short() {}
func TestOtherPackage() { short() }`)},
		"c/c_test.go": {Data: []byte(`package c
import "testing"
func TestMain(m *testing.M) { _ = testing.Short() }
func TestByMain(t *testing.T) {}`)},
		"b/testdata/broken.go": {Data: []byte(`not Go`)},
	})
	if want := []string{"FuzzByVariable", "TestByMain", "TestByMethod", "TestDirect"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if want := []string{"busbw/a", "busbw/c"}; !slices.Equal(packages, want) {
		t.Errorf("packages %v, want %v", packages, want)
	}
}

func TestTestsThatDependOnTheHost(t *testing.T) {
	got, _, err := longTests(fstest.MapFS{
		"a/a_test.go": {Data: []byte(`package a
import ("os"; "testing"; "busbw/reports/testkit/skiptest")
func needNoGPU(t *testing.T) { t.Skip() }
func TestMachine(t *testing.T) { needNoGPU(t) }
func TestRoot(t *testing.T) { skiptest.NeedRoot(t) }
func TestUser(t *testing.T) { _ = os.Getuid() }
func TestSame(t *testing.T) { _ = parse().Skip }`)},
		"a/a.go": {Data: []byte(`package a
func parse() options { return decoder.Skip() }`)},
	})
	if want := []string{"TestMachine", "TestRoot", "TestUser"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
