;; Computes a query's dot products with stored vectors, using SIMD. kernel.ts embeds the binary.
(module
  (memory (export "memory") 2 2)
  ;; The query has 16-bit components and starts at address 0. Each vector has 8-bit components,
  ;; padded to a multiple of 32, and its dot product overwrites its first four bytes. Integer
  ;; arithmetic gives the same result on every CPU.
  (func (export "multiply")
    (param $row i32) (param $last i32) (param $width i32) (param $stride i32)
    (local $at i32) (local $end i32) (local $query i32) (local $sums v128)
    (loop $rows
      (local.set $at (local.get $row))
      (local.set $end (i32.add (local.get $row) (local.get $width)))
      (local.set $query (i32.const 0))
      (local.set $sums (v128.const i32x4 0 0 0 0))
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
      local.get $row
      (i32.add (i32x4.extract_lane 0 (local.get $sums)) (i32x4.extract_lane 1 (local.get $sums)))
      (i32.add (i32x4.extract_lane 2 (local.get $sums)) (i32x4.extract_lane 3 (local.get $sums)))
      i32.add
      i32.store
      (local.set $row (i32.add (local.get $row) (local.get $stride)))
      (br_if $rows (i32.le_u (local.get $row) (local.get $last))))))
