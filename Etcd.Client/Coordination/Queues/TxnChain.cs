namespace Etcd.Client;

/// <summary>
/// Commits the first of several transactions whose conditions hold, in one request: each is nested in the Else of the one before. So
/// as many competing callers succeed as the chain has transactions, where otherwise all but one would start again. Without competition, a
/// chain is one plain transaction. Safe for concurrent use.
/// </summary>
internal sealed class TxnChain(IEtcdClient client)
{
    // Each transaction nests two messages deeper, and protobuf allows a hundred levels.
    private const int LengthMax = 40;

    // Follows the number of competitors. A lost update only costs a request.
    private int _length = 1;

    /// <summary>Commits chains until a transaction succeeds.</summary>
    /// <param name="prepare">Reads the store, and returns up to so many transactions without an Else; none to give up.</param>
    /// <param name="cancellation">Cancels a commit.</param>
    /// <returns>The position of that transaction among those prepared last; null if there were none.</returns>
    public async ValueTask<int?> CommitAsync(Func<int, ValueTask<EtcdTxn[]>> prepare, CancellationToken cancellation)
    {
        bool wasRefused = false;
        while (true)
        {
            int length = wasRefused ? 1 : _length;
            try
            {
                EtcdTxn[] chain = await prepare(length).ConfigureAwait(false);
                if (chain.Length == 0)
                    return null;

                int failed = await CommitOnceAsync(chain, cancellation).ConfigureAwait(false);
                _length = Math.Clamp(Math.Max(3 * failed, length - 1), 1, LengthMax);
                if (failed < chain.Length)
                    return failed;
            }
            catch (EtcdException e) when (length > 1)
            {
                // A chain may exceed a limit of size, operations or time, or the user's permissions, where its first transaction does not.
                _length = 1;
                if (e.OutcomeUnknown || e.IsTransient)
                    throw;
                wasRefused = true;
            }
        }
    }

    /// <returns>How many transactions failed.</returns>
    private async ValueTask<int> CommitOnceAsync(EtcdTxn[] chain, CancellationToken cancellation)
    {
        var otherwise = new EtcdOp<EtcdTxnResult>[chain.Length - 1];
        for (int i = otherwise.Length - 1; i >= 0; i--)
            chain[i].Else(otherwise[i] = EtcdOp.Txn(chain[i + 1]));

        EtcdTxnResult result = await client.Kv.CommitAsync(chain[0], null, cancellation).ConfigureAwait(false);
        int position = 0;
        while (!result.Succeeded && position < otherwise.Length)
            result = result.ResultOf(otherwise[position++]);
        return result.Succeeded ? position : chain.Length;
    }
}
