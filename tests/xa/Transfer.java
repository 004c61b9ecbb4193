/* SPDX-License-Identifier: BSD-3-Clause */
import bitronix.tm.BitronixTransactionManager;
import bitronix.tm.TransactionManagerServices;
import bitronix.tm.resource.ehcache.EhCacheXAResourceProducer;
import bitronix.tm.resource.jdbc.PoolingDataSource;
import java.sql.Connection;
import java.sql.Statement;
import javax.transaction.RollbackException;
import javax.transaction.xa.XAException;
import javax.transaction.xa.Xid;

/**
 * usage: Transfer LIBTORC OPEN_STRING JDBC_URL STEP
 *
 * <p>Starts Bitronix, which recovers by the journal in the working directory. Then, unless STEP is "recover", it moves
 * 10 from a row in PostgreSQL to two keys in torc. STEP "alone" leaves PostgreSQL out.
 */
public final class Transfer {
    private static final int HALTED = 9, ROLLED_BACK = 8;

    private static void haltIf(boolean isDue) {
        if (isDue) {
            Runtime.getRuntime().halt(HALTED);
        }
    }

    private static PoolingDataSource postgres(String url) {
        PoolingDataSource source = new PoolingDataSource();
        source.setClassName("org.postgresql.xa.PGXADataSource");
        source.setUniqueName("postgres");
        source.setMaxPoolSize(1);
        source.setTwoPcOrderingPosition(-1); // prepared before torc, and committed after it
        source.getDriverProperties().setProperty("url", url);
        source.init();
        return source;
    }

    public static void main(String[] arguments) throws Exception {
        String step = arguments[3];
        TorcResource torc = new TorcResource(arguments[0], arguments[1]) {
            @Override
            public int prepare(Xid xid) throws XAException {
                int vote = super.prepare(xid);
                haltIf(step.equals("halt-undecided"));
                return vote;
            }

            @Override
            public void commit(Xid xid, boolean inOnePhase) throws XAException {
                haltIf(step.equals("halt-decided"));
                System.out.println("torc commits in " + (inOnePhase ? "one phase" : "two phases"));
                super.commit(xid, inOnePhase);
                haltIf(step.equals("halt-half-committed"));
            }
        };
        TransactionManagerServices.getConfiguration().setServerId("transfer").setDisableJmx(true);
        EhCacheXAResourceProducer.registerXAResource("torc", torc); // it takes any resource
        PoolingDataSource source = postgres(arguments[2]);
        BitronixTransactionManager manager = TransactionManagerServices.getTransactionManager();
        int status = 0;
        if (!step.equals("recover")) {
            manager.begin();
            manager.getTransaction().enlistResource(torc);
            torc.add("left", 5);
            torc.add("right", 5);
            if (!step.equals("alone")) {
                try (Connection connection = source.getConnection(); Statement statement = connection.createStatement()) {
                    statement.executeUpdate("UPDATE account SET balance = balance - 10");
                }
            }
            try {
                manager.commit();
            } catch (RollbackException refused) {
                status = ROLLED_BACK;
            }
        }
        source.close();
        manager.shutdown();
        System.exit(status);
    }
}
