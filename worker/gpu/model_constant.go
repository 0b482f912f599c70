package gpu

// ModelConstant is a measurement of a constant of the timing model.
type ModelConstant struct {
	Name  string // as in testdata/model_constants.h; it ends with the unit
	How   string
	Value float64
}
