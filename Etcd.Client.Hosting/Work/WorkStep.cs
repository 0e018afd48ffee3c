namespace Etcd.Client.Hosting;

/// <summary>The next write of a <see cref="WorkService"/>.</summary>
/// <param name="Transaction">
/// The write. Its conditions must hold in the view. If it succeeds it must change a key, because the service waits to see that
/// change.
/// </param>
/// <param name="Committed">Called with the <c>Gate</c> lock held if the transaction is known to have succeeded.</param>
internal sealed record WorkStep(EtcdTxn Transaction, Action? Committed = null)
{
    /// <summary>Deletes keys, unless one of them has been replaced.</summary>
    public static WorkStep Delete(params EtcdKeyValue[] keys) => new(new EtcdTxn()
        .If([.. keys.Select(static key => EtcdCompare.CreateRevision(key.Key).EqualTo(key.CreateRevision))])
        .Then([.. keys.Select(static key => EtcdOp.Delete(key.Key))]));
}

/// <summary>This instance cannot take part until something changes. The message says what.</summary>
internal sealed class WorkBlockedException(string message) : Exception(message);
