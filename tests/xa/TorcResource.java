/* SPDX-License-Identifier: BSD-3-Clause */
import com.sun.jna.Function;
import com.sun.jna.Memory;
import com.sun.jna.NativeLibrary;
import com.sun.jna.Pointer;
import com.sun.jna.ptr.PointerByReference;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import javax.transaction.xa.XAException;
import javax.transaction.xa.XAResource;
import javax.transaction.xa.Xid;

/** torc_xa_switch as a resource of JTA, where a long of C has 64 bits. Both have the same flags and codes. */
class TorcResource implements XAResource {
    private enum Entry { OPEN, CLOSE, START, END, ROLLBACK, PREPARE, COMMIT, RECOVER, FORGET }

    private record Found(int getFormatId, byte[] getGlobalTransactionId, byte[] getBranchQualifier) implements Xid {}

    private static final int RMID = 1, FIRST_ENTRY = 48, XID_DATA = 24, XID_BYTES = 152;

    private final NativeLibrary library;
    private final String openString;

    TorcResource(String libraryPath, String openString) {
        this.library = NativeLibrary.getInstance(libraryPath);
        this.openString = openString;
    }

    private int invoke(Entry entry, Object... arguments) throws XAException {
        Pointer function = library.getGlobalVariableAddress("torc_xa_switch").getPointer(FIRST_ENTRY + 8L * entry.ordinal());
        int code = Function.getFunction(function).invokeInt(arguments);
        if (code >= 0 && (entry == Entry.RECOVER || code == XA_OK || code == XA_RDONLY)) {
            return code;
        }
        XAException failure = new XAException(library.getFunction("torc_xa_error").invokeString(new Object[0], false));
        failure.errorCode = code;
        throw failure;
    }

    /** The manager may call from any thread, and each thread must have opened the switch. */
    private int call(Entry entry, Xid xid, long flags) throws XAException {
        byte[] global = xid.getGlobalTransactionId(), branch = xid.getBranchQualifier();
        Memory memory = new Memory(XID_BYTES);
        memory.write(0, new long[] {xid.getFormatId(), global.length, branch.length}, 0, 3);
        memory.write(XID_DATA, global, 0, global.length);
        memory.write(XID_DATA + global.length, branch, 0, branch.length);
        invoke(Entry.OPEN, openString, RMID, 0L);
        return invoke(entry, memory, RMID, flags);
    }

    /** Adds a number to a key, in the branch of this thread. */
    void add(String key, long number) {
        PointerByReference tx = new PointerByReference();
        byte[] bytes = key.getBytes(StandardCharsets.UTF_8);
        if (library.getFunction("torc_xa_current").invokeInt(new Object[] {RMID, tx, null}) != 0
                || library.getFunction("torc_tx_add").invokeInt(new Object[] {tx.getValue(), bytes, (long) bytes.length, number}) != 0) {
            throw new IllegalStateException("cannot add to " + key);
        }
    }

    @Override
    public Xid[] recover(int flags) throws XAException {
        List<Xid> found = new ArrayList<>();
        Memory xid = new Memory(XID_BYTES);
        invoke(Entry.OPEN, openString, RMID, 0L);
        for (long next = flags & TMSTARTRSCAN; invoke(Entry.RECOVER, xid, 1L, RMID, next) == 1; next = TMNOFLAGS) {
            int global = (int) xid.getLong(8), branch = (int) xid.getLong(16);
            found.add(new Found((int) xid.getLong(0), xid.getByteArray(XID_DATA, global), xid.getByteArray(XID_DATA + global, branch)));
        }
        invoke(Entry.RECOVER, null, 0L, RMID, (long) (flags & TMENDRSCAN));
        return found.toArray(new Xid[0]);
    }

    @Override public void start(Xid xid, int flags) throws XAException { call(Entry.START, xid, flags); }
    @Override public void end(Xid xid, int flags) throws XAException { call(Entry.END, xid, flags); }
    @Override public int prepare(Xid xid) throws XAException { return call(Entry.PREPARE, xid, TMNOFLAGS); }
    @Override public void rollback(Xid xid) throws XAException { call(Entry.ROLLBACK, xid, TMNOFLAGS); }
    @Override public void forget(Xid xid) throws XAException { call(Entry.FORGET, xid, TMNOFLAGS); }

    @Override
    public void commit(Xid xid, boolean inOnePhase) throws XAException {
        call(Entry.COMMIT, xid, inOnePhase ? TMONEPHASE : TMNOFLAGS);
    }

    @Override public boolean isSameRM(XAResource other) { return other == this; }
    @Override public int getTransactionTimeout() { return 0; }
    @Override public boolean setTransactionTimeout(int seconds) { return false; }
}
