namespace Etcd.Client;

/// <summary>
/// A rollback failed after it had begun to write, so some keys are rolled back and others are not. The message names the revisions with which
/// to finish or undo it.
/// </summary>
public sealed class EtcdRollbackStoppedException : EtcdException
{
    internal EtcdRollbackStoppedException(EtcdRollbackResult result, EtcdException cause)
        : base(new Failure
        {
            Message = $"The rollback stopped after {result.RestoredCount + result.DeletedCount} keys: {cause.Message} "
                + (cause is EtcdCompactedException
                    ? $"Roll back to revision {result.RevisionBefore} to undo it and all later writes."
                    : $"Roll back to revision {result.Revision} from {result.UndoToRevision} to finish it, or the other way to undo it."),
            Code = cause.Code,
            ErrorId = cause.ErrorId,
            Cause = cause,
            Endpoint = cause.Endpoint,
            IsTransient = cause.IsTransient,
            OutcomeUnknown = cause.OutcomeUnknown,
        }) => Result = result;

    /// <summary>What was done before the failure.</summary>
    public EtcdRollbackResult Result { get; }
}
