using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Evaluates the condition of a conditional write.</summary>
internal static class Preconditions
{
    /// <summary>Returns null if the condition holds for <paramref name="current"/>, and otherwise the failure for the client.</summary>
    public static RequestFailure? Check(WriteCondition condition, Record? current, Ring ring, DateTimeOffset now)
    {
        var live = current is not null && !current.IsDeletedAt(now) ? current : null;
        var etag = live is null ? "" : Presenter.ETagOf(live);
        var version = live is null ? "" : Presenter.VersionOf(ring, live);
        return condition.Kind switch
        {
            WriteConditionKind.ETagIs when live is null || condition.Text != etag => new PreconditionFailed(etag, version),
            WriteConditionKind.Exists when live is null => new PreconditionFailed(etag, version),
            WriteConditionKind.DoesNotExist when live is not null => new PreconditionFailed(etag, version),
            WriteConditionKind.VersionIs when live is null || condition.Text != version => new VersionMismatch(etag, version),
            _ => null,
        };
    }
}
