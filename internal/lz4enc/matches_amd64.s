//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// The names are those of putMatchesGo. AX, BX and CX are for anything.
#define SRC      SI
#define OUT      DI  // &dst[n]
#define DISTANCE DX  // at - from
#define TABLE    R8
#define AT       R9
#define FROM     R10
#define DONE     R11
#define END      R12 // in find: start
#define LIMIT    R13 // len(src) - 14, where find ends
#define FACTOR   R14
#define MATCHES  R15

// PROBE is Encoder.swap for the bytes in AX. It goes to found if four of them match.
#define PROBE \
	MOVQ    AX, BX; \
	IMULQ   FACTOR, BX; \
	SHRQ    $(64-const_hashBits), BX; \
	MOVWLZX (TABLE)(BX*2), CX; \
	MOVW    AT, (TABLE)(BX*2); \
	MOVQ    AT, FROM; \
	MOVL    AT, DISTANCE; \
	SUBL    CX, DISTANCE; \
	ANDL    $0xffff, DISTANCE; \
	JZ      4(PC); \
	SUBQ    DISTANCE, FROM; \
	CMPL    AX, (SRC)(FROM*1); \
	JEQ     found

// func putMatches(c *Encoder, src, dst []byte) (n, done int)
//
// It needs only SSE2. Old processors run TZCNT as BSF, which is the same unless the input is 0.
TEXT ·putMatches(SB), NOSPLIT, $0-72
	MOVQ c+0(FP), TABLE
	MOVQ src_base+8(FP), SRC
	MOVQ src_len+16(FP), LIMIT
	MOVQ dst_base+32(FP), OUT
	SUBQ $(const_lastStart+2), LIMIT
	MOVQ $const_hashFactor, FACTOR
	XORL MATCHES, MATCHES
	XORL DONE, DONE
	MOVL $1, AT
	MOVL $1, END
	PCALIGN $32

find:
	CMPQ AT, LIMIT
	JGE  finish
	MOVQ (SRC)(AT*1), AX
	PROBE
	SHRQ $8, AX
	INCQ AT
	PROBE
	LEAQ -1(AT), AX
	SUBQ END, AX
	SHRQ $5, AX
	LEAQ 1(AT)(AX*1), AT
	JMP  find

found:
	LEAQ const_minMatch(AT), END
	LEAQ const_minMatch(SRC)(FROM*1), BX
	LEAQ -7(LIMIT), CX

forward: // matchEnd, two steps at a time
	CMPQ     END, CX
	JGT      lastStep
	MOVOU    (SRC)(END*1), X0
	MOVOU    (BX), X1
	PCMPEQB  X1, X0
	PMOVMSKB X0, AX
	XORL     $0xffff, AX
	JNZ      differs
	ADDQ     $16, END
	ADDQ     $16, BX
	JMP      forward

differs:
	TZCNTL AX, AX
	ADDQ   AX, END

back: // by up to seven bytes, without a loop
	CMPQ    FROM, $8
	JLT     backByBytes
	MOVQ    -8(SRC)(AT*1), AX
	XORQ    -8(SRC)(FROM*1), AX
	JZ      backByBytes
	BSWAPQ  AX
	TZCNTQ  AX, AX
	SHRL    $3, AX
	SUBQ    AX, AT
	CMPQ    AT, DONE
	CMOVQLT DONE, AT

putToken:
	LEAQ    -const_minMatch(END), CX
	SUBQ    AT, CX                    // length
	SUBQ    DONE, AT                  // AT is the number of literals until the next find
	MOVL    $15, BX
	CMPQ    CX, BX
	CMOVQLT CX, BX
	CMPQ    AT, $15
	JGE     manyLiterals
	MOVQ    (SRC)(DONE*1), AX         // src has 14 more bytes, because DONE <= LIMIT
	MOVQ    AX, 1(OUT)
	MOVQ    6(SRC)(DONE*1), AX
	MOVQ    AX, 7(OUT)
	MOVL    AT, AX
	SHLL    $4, AX
	ORL     BX, AX
	MOVB    AX, (OUT)
	LEAQ    1(OUT)(AT*1), OUT

putDistance:
	MOVW DISTANCE, (OUT)
	SUBQ $15, CX

putLength: // the byte counts only if CX is not negative
	MOVB CX, 2(OUT)
	CMPQ CX, $255
	JGE  longMatch
	SARQ $63, CX
	LEAQ 3(OUT)(CX*1), OUT
	MOVQ END, DONE
	MOVQ END, AT
	INCQ MATCHES

	MOVQ DONE, AX // SavesEnough
	SHRQ $3, AX
	ADDQ OUT, AX
	SUBQ dst_base+32(FP), AX
	CMPQ AX, DONE
	JLE  find
	CMPQ MATCHES, $const_trialMatches
	JLT  find
	CMPQ DONE, $const_trialBytes
	JLT  find
	MOVQ dst_base+32(FP), OUT // give up
	DECQ OUT

finish:
	SUBQ dst_base+32(FP), OUT
	MOVQ OUT, n+56(FP)
	MOVQ DONE, done+64(FP)
	RET

// The rare cases follow.

lastStep:
	ADDQ   $8, CX
	CMPQ   END, CX
	JGT    back
	MOVQ   (SRC)(END*1), AX
	ADDQ   $8, END
	XORQ   (BX), AX
	JZ     back
	TZCNTQ AX, AX
	SHRL   $3, AX
	LEAQ   -8(END)(AX*1), END
	JMP    back

backByBytes:
	CMPQ  AT, DONE
	JLE   putToken
	TESTQ FROM, FROM
	JZ    putToken
	MOVB  -1(SRC)(AT*1), AX
	CMPB  AX, -1(SRC)(FROM*1)
	JNE   putToken
	DECQ  AT
	DECQ  FROM
	JMP   backByBytes

manyLiterals:
	ORL  $0xf0, BX
	MOVB BX, (OUT)
	LEAQ -15(AT), AX

countLiterals:
	INCQ OUT
	MOVB $255, (OUT)
	SUBQ $255, AX
	JGE  countLiterals
	ADDB AX, (OUT)
	ADDQ SRC, DONE
	XORL BX, BX

copyLiterals: // and up to seven more bytes
	MOVQ (DONE)(BX*1), AX
	MOVQ AX, 1(OUT)(BX*1)
	ADDQ $8, BX
	CMPQ BX, AT
	JLT  copyLiterals
	LEAQ 1(OUT)(AT*1), OUT
	JMP  putDistance

longMatch:
	MOVB $255, 2(OUT)
	INCQ OUT
	SUBQ $255, CX
	JMP  putLength
