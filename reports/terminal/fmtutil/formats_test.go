package fmtutil

import (
	"fmt"
	"os"
)

// One row defines a format. The list of names and the error for other names follow from it.
func ExampleFormatList() {
	list := FormatList[[]string]{{JSONFormat, WriteJSON[[]string]}}
	fmt.Println(list.Names())
	fmt.Println(list.Write(os.Stdout, "json", []string{}))
	fmt.Println(list.Write(os.Stdout, "xml", nil))
	// Output:
	// [json]
	// []
	// <nil>
	// unknown format "xml"; the formats are json
}
