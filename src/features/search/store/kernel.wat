;; The dot product of a query with one stored vector. kernel.ts has the assembled bytes.
(module
  (memory (export "memory") 2 2)
  ;; The query has 16 bits per number and begins at address 0. The vector has 8 bits per number,
  ;; and a multiple of 32 numbers. Sums of integers are the same on every processor.
  (func (export "dot") (param $at i32) (param $end i32) (result i32)
    (local $query i32) (local $sums v128)
    (loop $next
      (i32x4.dot_i16x8_s (v128.load8x8_s (local.get $at)) (v128.load (local.get $query)))
      (i32x4.dot_i16x8_s
        (v128.load8x8_s offset=8 (local.get $at)) (v128.load offset=16 (local.get $query)))
      i32x4.add
      (i32x4.dot_i16x8_s
        (v128.load8x8_s offset=16 (local.get $at)) (v128.load offset=32 (local.get $query)))
      (i32x4.dot_i16x8_s
        (v128.load8x8_s offset=24 (local.get $at)) (v128.load offset=48 (local.get $query)))
      i32x4.add
      i32x4.add
      local.get $sums
      i32x4.add
      local.set $sums
      (local.set $query (i32.add (local.get $query) (i32.const 64)))
      (local.set $at (i32.add (local.get $at) (i32.const 32)))
      (br_if $next (i32.lt_u (local.get $at) (local.get $end))))
    (i32.add (i32x4.extract_lane 0 (local.get $sums)) (i32x4.extract_lane 1 (local.get $sums)))
    (i32.add (i32x4.extract_lane 2 (local.get $sums)) (i32x4.extract_lane 3 (local.get $sums)))
    i32.add))
