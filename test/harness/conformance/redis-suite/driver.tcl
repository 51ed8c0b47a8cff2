# Runs one file of Redis' own test suite against a server that runs already, and tells of each test
# by itself: an error in one test, or between two, does not hide the rest of the file.
#
#   tclsh driver.tcl HOST PORT SINGLEDB ENCODINGS UNIT FIRST LAST [+TEST...] [-TEST...]
#
# The working directory is the top of Redis' source. Only the tests from number FIRST to LAST run; with
# a + only those that are named, and with a - all others. Each event is a line: its kind and its
# texts, each in base64.

lassign $argv host port singledb encodings unit first last
set named [lrange $argv 7 end]
set testNumber 0

proc is_wanted {name} {
    if {$::testNumber < $::first || $::testNumber > $::last || "-$name" in $::named} {return 0}
    expr {"+$name" in $::named || ![string match +* [lindex $::named 0]]}
}

proc tell {kind args} {
    set line $kind
    foreach text $args {
        append line " " [binary encode base64 [encoding convertto utf-8 $text]]
    }
    puts stdout $line
    flush stdout
}

# All of the suite but its last part, which would start it.
set argv [list --host $host --port $port --durable]
if {$singledb} {lappend argv --singledb}
if {!$encodings} {lappend argv --ignore-encoding}
set channel [open tests/test_helper.tcl]
set text [read $channel]
close $channel
eval [string range $text 0 [string first "\nif \{\$::client\} \{\n    if \{\[catch \{ test_client_main" $text]-1]

set ::test_server_fd {}
set ::denytags {large-memory repl needs:repl needs:save}
set ::user {}
set ::baseline {}

proc send_data_packet {fd status data {elapsed 0}} {}

# Each command of a test passes through this procedure.
rename ::redis::__dispatch__raw__ ::redis::__dispatch__kept__
proc ::redis::__dispatch__raw__ {id method argv} {
    set call [list ::redis::__dispatch__kept__ $id $method $argv]
    # These settings choose the encodings of values. Where they do not exist, the encodings are fixed,
    # and a test that needs another one fails by itself.
    set setting {^config set (zset|hash|set|list)-max-(ziplist|listpack|intset)-\S+ \S+$}
    if {![regexp -nocase $setting "$method $argv"]} {return [uplevel 1 $call]}
    if {[catch {uplevel 1 $call} result]} {return OK}
    return $result
}

proc test {name code {okpattern undefined} {tags {}}} {
    incr ::testNumber
    if {![is_wanted $name]} return
    set all [concat $::tags $tags]
    if {![tags_acceptable $all why]} {
        tell ignored $name $why
        return
    }
    tell testing $name
    set ::user {}
    # A client that reads line by line would take only the first line of these answers.
    catch {
        if {![r readingraw]} {
            set ::user [r acl whoami]
            set ::baseline [r config get *]
        }
    }
    set ::cur_test $name
    set before $::redis::id
    if {[catch {set retval [uplevel 1 $code]} error]} {
        set why $error
    } elseif {$okpattern eq "undefined" || $okpattern eq $retval || [string match $okpattern $retval]} {
        tell passed $name
        return
    } else {
        set why "Expected '$okpattern' to equal or match '$retval'"
    }
    tell failed $name $why
    recover $before
}

# What a test that failed left behind must not fail those that follow.
proc recover {before} {
    for {set id [expr {$before + 1}]} {$id <= $::redis::id} {incr id} {
        if {[info exists ::redis::fd($id)]} {catch {::redis::__method__close $id $::redis::fd($id)}}
    }
    if {![in_step]} {catch {reconnect}}
    catch {r hello 2}
    catch {
        set admin [redis $::host $::port 0 0]
        $admin client unpause
        foreach {name value} [$admin config get *] {
            if {[dict exists $::baseline $name] && [dict get $::baseline $name] ne $value} {
                catch {$admin config set $name [dict get $::baseline $name]}
            }
        }
        $admin close
    }
}

# Whether the client hears the answer to what it asks and is who it was; it keeps its user then.
proc in_step {} {
    catch {r discard}
    set word "in step [clock microseconds]"
    set failed [catch {r echo $word} answer]
    if {$failed ? ![string match NO* $answer] : $answer ne $word} {return 0}
    set user {}
    catch {set user [r acl whoami]}
    expr {$::user ne "default" || $user eq "default"}
}

proc select_database {client} {
    if {!$::singledb} {$client select 9}
}

# As run_external_server_test, but also for servers that differ only in settings, and command by
# command.
proc start_server {options {code undefined}} {
    set overrides {}
    set own {}
    foreach {option value} $options {
        switch $option {
            overrides {set overrides $value}
            tags {set own [string map {\" ""} $value]}
            default {
                tell ignored "start_server $options" "needs a server of its own ($option)"
                return
            }
        }
    }
    foreach {name value} $overrides {
        if {$name in {dir aclfile user rename-command appendonly save}} {
            tell ignored "start_server $options" "needs a server of its own ($name)"
            return
        }
    }
    set saved $::tags
    set ::tags [concat $::tags [lsearch -all -inline -not -exact $own external:skip]]
    if {[tags_acceptable $::tags why]} {
        run_block $overrides $code
    } else {
        tell ignored "start_server $options" $why
    }
    set ::tags $saved
}

proc run_block {overrides code} {
    set client [redis $::host $::port 0 0]
    select_database $client
    lappend ::servers [dict create host $::host port $::port client $client config [list port $::port]]
    catch {r flushall}
    catch {r function flush}
    set kept {}
    foreach {name value} $overrides {
        dict set kept $name [lindex [r config get $name] 1]
        if {[catch {r config set $name $value} error]} {tell between "config $name" $error}
    }
    run_commands 2 $code
    dict for {name value} $kept {catch {r config set $name $value}}
    catch {[dict get [lpop ::servers] client] close}
}

proc run_commands {level code} {
    set command {}
    foreach line [split $code \n] {
        append command $line \n
        if {![info complete $command]} continue
        if {[catch {uplevel [expr {$level + 1}] $command} error options]} {
            tell between [string range [string trim $command] 0 200] $error
        }
        set command {}
    }
}

if {[catch {uplevel #0 [list source tests/$unit.tcl]} error]} {
    tell between $unit "$error $::errorInfo"
}
tell done
