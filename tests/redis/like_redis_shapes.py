# SPDX-License-Identifier: BSD-3-Clause
"""The commands that like_redis.py draws. In a shape, a word of WORDS stands for one of its list, `?` for
nothing or one of the alternatives behind it, and `(a,b)` for one of the alternatives. `+` joins words."""
from __future__ import annotations

LONG = "m" * 104    # names keep this much of a long member, so members that differ within it keep their order
KEYS = {"K": ["k1", "k2", "k:3"], "H": ["h1", "h2"], "L": ["l1", "l2", "l3"], "S": ["s1", "s2", "s3"],
        "Z": ["z1", "z2", "z3"], "X": ["x1", "x2"]}
ALL_KEYS = [key for keys in KEYS.values() for key in keys]
WORDS = {
    **KEYS,
    "A": ALL_KEYS,
    "U": KEYS["Z"] * 2 + KEYS["S"],
    "V": ["", "0", "7", "-3", "x", "3.5", "9223372036854775807", " 1", "01", "long value \x00\xff" * 19, "1e2"],
    "F": ["", "a", "a\x00", "ab", "b", "c", "d", "e", "f", "\xff", "7", "g" * 127, "h" * 128,
          "i" + LONG * 3, "j" + LONG * 9],
    "E": ["", "a", "a", "b", "c", "e" * 200],
    "N": ["0", "1", "-1", "5", "-7", "300", "x", "", "9223372036854775807", "-9223372036854775808", "1.5"],
    "I": ["0", "0", "1", "1", "2", "3", "-1", "-1", "-2", "-4", "7", "100", "-100", "4294967297", "-4294967297"],
    "C": ["0", "1", "1", "2", "3", "100", "-1", "4294967297"],
    "R": ["0", "1", "2", "5", "100", "-1", "-3", "-40"],
    "T": ["1000", "5000", "0", "-5", "x", "9223372036854775807"],
    "D": ["0", "1", "1", "2", "2.5", "-3", "0.25", "1e2", "inf", "-inf", "+inf", "0x10", "1e300", "nan", "1e999"],
    "P": ["0.1", "1e-7", "12345678901234567890", "-1.5e-300", " 1", "1 ", "3", "0.00012345", "1234567.1234567",
          "1e21", "5e-324", "4503599627370497", "0.000001", "1700000000.123456"],
    "B": ["-inf", "-inf", "+inf", "+inf", "0", "1", "(1", "2.5", "(2.5", "100", "(-inf", "(inf", "(", ""],
    "W": ["-", "-", "+", "+", "[", "(", "[a", "(a", "[ab", "(c", "[e", "[" + "h" * 128, "(" + "h" * 128,
          "[k" + LONG * 2, "a"],
    "G": ["*", "a*", "?", "[b-e]", "*m", ""],
    "J": ["0-0", "0-1", "1", "1-1", "2-*", "2-5", "3-*", "5", "7-18446744073709551615", "7-*", "9-0",
          "9-*", "9-*", "0-*"],
    "Q": ["-", "-", "+", "+", "0", "1-1", "(1-1", "2", "(2", "3-0", "7", "(7-18446744073709551615", "9-1",
          "(0-0", "(-"],
    "O": ["0.002", "0.002", "0.002", "-1"],
}
LIMIT, SIDE, MORE = "?LIMIT+I+I", "(LEFT,RIGHT)", "?WEIGHTS+D+D ?AGGREGATE+SUM,AGGREGATE+MIN,AGGREGATE+MAX"
TRIM = "MAXLEN+C,MAXLEN+=+C,MINID+J,MAXLEN+1+LIMIT+1,MAXLEN+1+MINID+1"

# They run alone, in a MULTI and in a script.
DATA = f"""
SET K V ?NX,XX ?GET ?KEEPTTL,EX+T,PX+1000000|SET K V|SET K V EX|SET K V NX XX|SET K V EX 500 PX 500000|SETNX K V
SETEX K T V|PSETEX K 1000000 V|GET K|GETSET K V|GETDEL K|GETEX K ?EX+T,PERSIST|APPEND K V|STRLEN K|SETRANGE K N V
GETRANGE K N N|SUBSTR K N N|INCR K|DECR K|INCRBY K N|DECRBY K N|INCRBYFLOAT K (N,V)|MSET K V K V|MGET K K K
DEL A ?A|UNLINK A|EXISTS A A|TOUCH A|TYPE A|EXPIRE A T ?NX,XX,NX+GT|PEXPIRE A 1000000|TTL A|PTTL A|PERSIST A
EXPIREAT A (9999999999,8888888888) ?GT,LT|PEXPIREAT A (7777777777000,1)|EXPIRETIME A|PEXPIRETIME A|NOSUCH K|PING ?V
ECHO V|MSETNX K V ?K+V|RENAME A A|RENAMENX A A|COPY A A ?REPLACE|COPY A A DB 1 ?REPLACE|MOVE A (1,1,0,x)

HSET H F V ?F+V ?F+V|HSET H F V F V|HMSET H F V ?F+V|HSETNX H F V|HGET H F|HMGET H F F ?F|HDEL H F ?F|HEXISTS H F|HLEN H
HSTRLEN H F|HGETALL H|HKEYS H|HVALS H|HINCRBY H F N|HINCRBYFLOAT H F (N,V,D,P)|HRANDFIELD H ?R,R+WITHVALUES
HSCAN H 0 COUNT 1000 ?MATCH+G|HSCAN H (x,0) (COUNT+0,COUNT+x,TYPE+hash,MATCH)

LPUSH L E ?E ?E|RPUSH L E ?E ?E|RPUSH L E E E E|LPUSH L E E E|LPUSHX L E ?E|RPUSHX L E ?E|LPOP L ?C|RPOP L ?C|LLEN L
LINDEX L (I,N)|LSET L (I,N) E|LRANGE L (I,N) (I,N)|LTRIM L (I,N) (I,N)|LREM L I E|LINSERT L (BEFORE,AFTER) E E
LPOS L E ?RANK+I ?COUNT+C ?MAXLEN+C|LMOVE L L {SIDE} {SIDE}|RPOPLPUSH L L|LMPOP (2,2,2,1,0,3) L L {SIDE} ?COUNT+C
BLPOP L ?L O|BRPOP L ?L O|BLMOVE L L {SIDE} {SIDE} O|BRPOPLPUSH L L O|BLMPOP O 2 L L {SIDE} ?COUNT+C

SADD S F ?F ?F|SADD S F F F F|SADD S F F F F F|SREM S F ?F|SCARD S|SISMEMBER S F|SMISMEMBER S F F ?F|SMEMBERS S
SMOVE S S F|SPOP S ?C|SRANDMEMBER S ?R|SSCAN S 0 COUNT 1000 ?MATCH+G|SINTER S ?S ?S|SUNION S ?S ?S|SDIFF S ?S ?S
SINTERCARD (2,2,2,1,0,3) S S ?LIMIT+C|SINTERSTORE S S ?S|SUNIONSTORE S S ?S|SDIFFSTORE S S ?S

ZADD Z ?NX,XX ?GT,LT ?CH ?INCR D F ?D+F|ZADD Z D F D F D F|ZADD Z 1 F 2 F 3 F 2 F|ZINCRBY Z D F|ZREM Z F ?F|ZCARD Z
ZSCORE Z F|ZMSCORE Z F F|ZRANK Z F|ZREVRANK Z F|ZCOUNT Z B B|ZADD exact P F|ZINCRBY exact P F|ZPOPMIN exact C
ZRANGE Z (I,N) I ?REV ?WITHSCORES|ZRANGE Z B B BYSCORE ?REV {LIMIT} ?WITHSCORES
ZRANGE Z I I (LIMIT+I+I,BYSCORE+BYLEX,REV+REV)|ZREVRANGE Z I I ?WITHSCORES,BYSCORE
ZRANGEBYSCORE Z B B ?WITHSCORES {LIMIT}|ZREVRANGEBYSCORE Z B B ?WITHSCORES,REV {LIMIT}
ZRANGESTORE Z Z I I ?REV,WITHSCORES|ZRANGESTORE Z Z B B BYSCORE ?REV {LIMIT}|ZREMRANGEBYRANK Z I I
ZREMRANGEBYSCORE Z B B|ZADD lex 5 F 5 F 5 F 5 F|ZRANGE lex W W BYLEX ?REV {LIMIT} ?WITHSCORES
ZRANGEBYLEX (lex,lex,lex,clock,none) W W {LIMIT}|ZREVRANGEBYLEX lex W W {LIMIT}|ZLEXCOUNT lex W W|ZREMRANGEBYLEX lex W W
ZRANGESTORE Z lex W W BYLEX|ZPOPMIN Z ?C|ZPOPMAX Z ?C|ZMPOP (2,2,2,1,0,3) Z Z (MIN,MAX) ?COUNT+C|BZPOPMIN Z ?Z O
BZPOPMAX Z ?Z O|BZMPOP O 2 Z Z (MIN,MAX) ?COUNT+C|ZRANDMEMBER Z ?R,R+WITHSCORES|ZSCAN Z 0 COUNT 1000 ?MATCH+G
ZUNION (2,2,2,1,0,3) U U {MORE} ?WITHSCORES|ZINTER 2 U U {MORE} ?WITHSCORES|ZDIFF 2 U U ?WITHSCORES,WEIGHTS+1+1
ZUNIONSTORE Z 2 U U {MORE}|ZINTERSTORE Z 2 U U {MORE}|ZDIFFSTORE Z 2 U U ?WITHSCORES|ZINTERCARD (2,2,0) U U ?LIMIT+C

XADD X ?NOMKSTREAM ?{TRIM} J F V ?F+V|XADD X J F V|XADD X 9-* F V|XADD clock MAXLEN 3 * F V|XLEN (X,clock)|XDEL X J ?J
XRANGE X Q Q ?COUNT+C|XREVRANGE X Q Q ?COUNT+C|XTRIM X ({TRIM})|XSETID X J|XINFO STREAM X|XINFO GROUPS X
XREAD ?COUNT+C ?BLOCK+2 STREAMS X X (J,0,$) (J,0,>)|XREAD STREAMS X 0
"""
# They run alone and in a MULTI.
SERVER = """
KEYS (A,[h-l]*,KEY:3)|SCAN 0 COUNT 1000 ?MATCH+h* ?TYPE+list|SCAN (x,0+COUNT,0+COUNT+0,0+COUNT+x,0+BAD+1)|DBSIZE
RANDOMKEY|DELEX K|DELIFEQ K V
EVAL return{KEYS[1],ARGV[1],3.7,true,false} 1 K V|EVALSHA ffffffffffffffffffffffffffffffffffffffff 0|TIME
EVAL_RO (return(ARGV[1]),return(1)) 0 V|EVALSHA_RO ffffffffffffffffffffffffffffffffffffffff 0
"""
# Each runs as it stands, on connections of its own; `;` separates commands.
DIALOGUES = """
MULTI;MULTI;WATCH K;DISCARD|EXEC|DISCARD|WATCH A A;SET K V;LPUSH L E;MULTI;PING;EXEC
WATCH K;SET K V;UNWATCH;MULTI;PING;EXEC|SELECT (x,-1)|SELECT 1;SET K V;DBSIZE;FLUSHDB;DBSIZE|FLUSHALL BAD|AUTH x|HELLO 9
ACL WHOAMI|QUIT|SELECT 1;RESET;GET K|CLIENT GETNAME;CLIENT SETNAME name;CLIENT GETNAME
SCRIPT LOAD return(1);SCRIPT EXISTS ffff|COMMAND COUNT|CONFIG GET databases|INFO|LATENCY LATEST|SLOWLOG LEN
MEMORY USAGE none|WAIT 0 0|READONLY|READWRITE|CLUSTER INFO
"""
# In this order, on collections of several lists of actions and of several answers. `3000*` repeats the words
# behind it, with a count for `#`; `@` is 700 bytes.
LARGE = """
HSET h1 3000* f# v#@|HSET h1 700* f#@ #|HLEN h1|HGETALL h1|HKEYS h1|HMGET h1 5000* f#|HRANDFIELD h1 2000 WITHVALUES
HRANDFIELD h1 -5000|HDEL h1 2000* f#|HLEN h1
RPUSH l1 3000* #@ same|LRANGE l1 10 -10|LPOS l1 same RANK -2 COUNT 0|LREM l1 -2500 same|LINSERT l1 AFTER 2900@ new
LPOP l1 1700|LMPOP 2 none l1 RIGHT COUNT 600|LTRIM l1 520 -530|LRANGE l1 0 -1
SADD s1 3000* #@|SADD s2 5000* # #0@|SMEMBERS s1|SINTER s1 s2|SDIFFSTORE s3 s2 s1|SUNION s1 s3|SINTERCARD 2 s2 s3
SMISMEMBER s3 5000* #|SRANDMEMBER s1 2500|SPOP s1 1800|SREM s2 2000* #|SUNIONSTORE s2 s2 s1|SPOP s1 5000
ZADD z1 3000* # #@|ZADD z1 CH 1500* 1# #@|ZRANGE z1 0 -1 WITHSCORES|ZREVRANGEBYSCORE z1 +inf 5 LIMIT 100 2000
ZUNIONSTORE z2 2 z1 s2 WEIGHTS 2 3|ZINTER 2 z1 z2 WITHSCORES|ZRANGESTORE z3 z1 100 2000|ZPOPMAX z1 1600
ZREMRANGEBYRANK z3 -1500 -200|ZREMRANGEBYSCORE z1 20 +inf|ZRANGE z3 0 -1
"""


def shapes(text: str) -> list[str]:
    return [shape for line in text.splitlines() for shape in line.split("|") if shape]
