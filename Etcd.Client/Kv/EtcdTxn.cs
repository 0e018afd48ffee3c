using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Client;

/// <summary>
/// A transaction: if all conditions hold, the Then operations run; otherwise the Else operations do. It is atomic, at a single revision. Not safe for
/// concurrent use while being built. Once built, it can be committed any number of times, by any client.
/// </summary>
/// <example>
/// <code>
/// EtcdOp&lt;EtcdPutResult&gt; create = EtcdOp.Put("jobs/7", "mine");
/// EtcdOp&lt;EtcdRangeResult&gt; owner = EtcdOp.Get("jobs/7");
/// EtcdTxnResult result = await client.Kv.CommitAsync(
///     new EtcdTxn().If(EtcdCompare.NotExists("jobs/7")).Then(create).Else(owner));
/// Console.WriteLine(result.Succeeded
///     ? $"ours since {result.ResultOf(create).Revision}"
///     : $"taken by {result.ResultOf(owner).Items[0].Value}");
/// </code>
/// </example>
public sealed class EtcdTxn
{
    private readonly List<EtcdCompare> _conditions = [];
    private readonly List<EtcdOp> _then = [];
    private readonly List<EtcdOp> _else = [];
    private bool _isLinearizable;

    /// <summary>The conditions, for tests and decorators.</summary>
    public IReadOnlyList<EtcdCompare> Conditions => _conditions.AsReadOnly();

    /// <summary>The operations that run if all conditions hold.</summary>
    public IReadOnlyList<EtcdOp> ThenOperations => _then.AsReadOnly();

    /// <summary>The operations that run if a condition fails.</summary>
    public IReadOnlyList<EtcdOp> ElseOperations => _else.AsReadOnly();

    internal bool OnlyReads => _then.TrueForAll(op => op.OnlyReads) && _else.TrueForAll(op => op.OnlyReads);

    /// <summary>Adds conditions. Without any, the Then operations run.</summary>
    /// <param name="conditions">The conditions. All must hold, including those of earlier calls.</param>
    /// <returns>This transaction, for chaining.</returns>
    /// <exception cref="ArgumentNullException">A condition is null.</exception>
    public EtcdTxn If(params ReadOnlySpan<EtcdCompare> conditions) => Add(_conditions, conditions);

    /// <summary>Adds operations to run if all conditions hold.</summary>
    /// <param name="operations">The operations. They run in order, after those of earlier calls.</param>
    /// <returns>This transaction, for chaining.</returns>
    /// <exception cref="ArgumentNullException">An operation is null.</exception>
    public EtcdTxn Then(params ReadOnlySpan<EtcdOp> operations) => Add(_then, operations);

    /// <summary>Adds operations to run if any condition fails.</summary>
    /// <param name="operations">The operations. They run in order, after those of earlier calls.</param>
    /// <returns>This transaction, for chaining.</returns>
    /// <exception cref="ArgumentNullException">An operation is null.</exception>
    public EtcdTxn Else(params ReadOnlySpan<EtcdOp> operations) => Add(_else, operations);

    /// <summary>A copy without serializable reads. It reuses the operation objects, so their results can be found.</summary>
    internal EtcdTxn Linearizable()
    {
        EtcdTxn copy = new EtcdTxn().If([.. _conditions]).Then([.. _then]).Else([.. _else]);
        copy._isLinearizable = true;
        return copy;
    }

    internal EtcdTxnPlan ToPlan(EtcdKey prefix)
    {
        var plan = new EtcdTxnPlan(_then.ToArray(), _else.ToArray());
        foreach (EtcdCompare condition in _conditions)
            plan.Request.Compare.Add(condition.ToMessage(prefix));
        plan.Fill(prefix);
        if (_isLinearizable)
            EtcdTxnPlan.MakeLinearizable(plan.Request);
        return plan;
    }

    private EtcdTxn Add<T>(List<T> list, ReadOnlySpan<T> items)
        where T : class
    {
        foreach (T item in items)
            ArgumentNullException.ThrowIfNull(item);
        list.AddRange(items);
        return this;
    }
}

/// <summary>A transaction as sent: the position of each operation.</summary>
internal sealed class EtcdTxnPlan(EtcdOp[] then, EtcdOp[] otherwise)
{
    private readonly EtcdTxnPlan?[] _thenNested = new EtcdTxnPlan?[then.Length];
    private readonly EtcdTxnPlan?[] _otherwiseNested = new EtcdTxnPlan?[otherwise.Length];

    public TxnRequest Request { get; } = new();

    public void Fill(EtcdKey prefix)
    {
        for (int i = 0; i < then.Length; i++)
            Request.Success.Add(then[i].ToMessage(prefix, out _thenNested[i]));
        for (int i = 0; i < otherwise.Length; i++)
            Request.Failure.Add(otherwise[i].ToMessage(prefix, out _otherwiseNested[i]));
    }

    public static void MakeLinearizable(TxnRequest request)
    {
        foreach (RequestOp operation in request.Success.Concat(request.Failure))
        {
            if (operation.RequestRange is { } range)
                range.Serializable = false;
            if (operation.RequestTxn is { } nested)
                MakeLinearizable(nested);
        }
    }

    public int IndexOf(EtcdOp operation, bool succeeded, out EtcdTxnPlan? nested)
    {
        int at = Array.IndexOf(succeeded ? then : otherwise, operation);
        nested = at < 0 ? null : (succeeded ? _thenNested : _otherwiseNested)[at];
        return at;
    }
}

/// <summary>The result of a transaction.</summary>
public sealed class EtcdTxnResult
{
    private readonly EtcdTxnPlan _plan;
    private readonly TxnResponse _message;
    private readonly int _prefixLength;

    internal EtcdTxnResult(EtcdTxnPlan plan, TxnResponse message, int prefixLength)
    {
        _plan = plan;
        _message = message;
        _prefixLength = prefixLength;
    }

    /// <summary>The member that responded. Its revision is the transaction's, if the transaction changed anything.</summary>
    public EtcdHeader Header => EtcdHeader.From(_message.Header);

    /// <summary>The revision of the transaction, or of the store if nothing was changed.</summary>
    public long Revision => Header.Revision;

    /// <summary>Whether all conditions held, so that the Then operations ran and not the Else ones.</summary>
    public bool Succeeded => _message.Succeeded;

    /// <summary>The results that a test has supplied, instead of the message's.</summary>
    internal object[]? Supplied { get; init; }

    /// <summary>Gets the result of an operation.</summary>
    /// <typeparam name="TResult">The type of the result.</typeparam>
    /// <param name="operation">The same object that was added to the transaction.</param>
    /// <returns>The operation's result.</returns>
    /// <exception cref="ArgumentException">The operation did not run: it belongs to the other branch or to another transaction.</exception>
    public TResult ResultOf<TResult>(EtcdOp<TResult> operation)
    {
        ArgumentNullException.ThrowIfNull(operation);
        int at = _plan.IndexOf(operation, Succeeded, out EtcdTxnPlan? nested);
        if (Supplied is not null && (at >= 0 || Supplied.Length == 0))
        {
            return Supplied.ElementAtOrDefault(at) is TResult result ? result : throw new InvalidOperationException(
                $"EtcdModelFactory.TxnResult needs the transaction, and an {typeof(TResult).Name} at this operation's position in the results.");
        }

        return at >= 0
            ? operation.Read(_message.Responses[at], nested, _prefixLength)
            : throw new ArgumentException(
                $"The operation was not executed: it is not in {(Succeeded ? "Then" : "Else")}.", nameof(operation));
    }
}
