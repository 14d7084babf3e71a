using AkkaKv.Protocol;

namespace AkkaKv.Node;

internal enum InputGrant
{
    Granted,
    Wait,
    Denied,
}

/// <summary>The input memory of a request that has been received.</summary>
/// <param name="Bytes">The size of the request.</param>
/// <param name="Share">Covers the bytes beyond <see cref="InputMemory.OrdinaryBytes"/>; null if the budget covers all.</param>
internal readonly record struct InputLease(int Bytes, LargeInputQueue.Share? Share = null);

/// <summary>Accounts for the request that a connection is receiving: a command, and those that <c>MULTI</c> has queued before it.</summary>
/// <remarks>
/// Small commands may overdraw the budget, so that large ones cannot lock them out; the connection limit bounds their total. A request
/// waits for the budget only while it is small, because requests that wait while they hold memory could block each other. It can wait for
/// the <see cref="LargeInputQueue"/> at any size. Used only on the connection's loop.
/// </remarks>
/// <param name="budget">The memory for the commands of all connections.</param>
/// <param name="large">The memory for the rest of large requests; null if the budget must cover that too.</param>
internal sealed class InputMemory(ByteBudget budget, LargeInputQueue? large = null)
{
    public const int SmallCommandBytes = 4 * 1024;

    /// <summary>Enough for a command with one value of the largest size.</summary>
    public const int OrdinaryBytes = RequestLimits.DefaultValueBytes + StepBytes;

    /// <summary>A share grows in steps, so that few arguments need the queue's lock.</summary>
    private const int StepBytes = 64 * 1024;

    private LargeInputQueue.Share? _share;

    public ByteBudget Budget => budget;

    /// <summary>The size of the request so far.</summary>
    public int Bytes { get; private set; }

    /// <summary>The part of <see cref="Bytes"/> that belongs to queued commands.</summary>
    public int QueuedBytes { get; private set; }

    public int CommandBytes => Bytes - QueuedBytes;

    /// <summary>True while the request waits for other large ones.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>True if the request holds memory for which another large one is waiting.</summary>
    public bool DelaysOthers => _share is not null && large!.HasWaiters;

    /// <summary>False if the budget is full. The small commands of a transaction add up, so they may not overdraw it.</summary>
    public bool CanQueue => QueuedBytes <= SmallCommandBytes || _share is not null || budget.HasRoomFor(0);

    /// <summary>Returns false if the next command must wait. Once it has begun, its first 4 KiB are always granted.</summary>
    public bool TryBeginCommand() => !IsLarge(Bytes + SmallCommandBytes) || TryCover(Bytes + SmallCommandBytes);

    /// <summary>Adds bytes to the current command, if they are granted.</summary>
    public InputGrant Take(int bytes)
    {
        var grant = Admit(bytes);
        if (grant != InputGrant.Granted) return grant;
        budget.Take(BudgetPartOf(Bytes + bytes) - BudgetPartOf(Bytes));
        Bytes += bytes;
        return grant;
    }

    /// <summary>Keeps the current command as a part of the request.</summary>
    public void QueueCommand() => QueuedBytes = Bytes;

    /// <summary>Ends the request. The caller must <see cref="Return"/> the result once the request has run.</summary>
    public InputLease Detach()
    {
        var lease = new InputLease(Bytes, _share);
        Bytes = 0;
        QueuedBytes = 0;
        IsWaiting = false;
        _share = null;
        return lease;
    }

    public void Return(InputLease lease)
    {
        budget.Return(BudgetPartOf(lease.Bytes));
        if (lease.Share is { } share) large!.Release(share);
    }

    /// <summary>Frees a request that will not run.</summary>
    public void Discard() => Return(Detach());

    /// <summary>Frees the current command, but not the queued ones.</summary>
    public void DiscardCommand()
    {
        budget.Return(BudgetPartOf(Bytes) - BudgetPartOf(QueuedBytes));
        Bytes = QueuedBytes;
        IsWaiting = false;
        if (Bytes == 0) Discard();
    }

    private InputGrant Admit(int bytes)
    {
        if (CommandBytes + bytes <= SmallCommandBytes) return InputGrant.Granted;
        var total = Bytes + bytes;
        var fromBudget = BudgetPartOf(total) - BudgetPartOf(Bytes);

        // A request that has a share must not hold up the queue.
        var mayWait = CommandBytes <= SmallCommandBytes && QueuedBytes <= SmallCommandBytes && _share is null;
        if (mayWait && !budget.HasRoomToBegin(fromBudget)) return InputGrant.Wait;
        if (!mayWait && fromBudget > 0 && !budget.HasRoomFor(fromBudget)) return InputGrant.Denied;
        return !IsLarge(total) || TryCover(total) ? InputGrant.Granted : InputGrant.Wait;
    }

    private bool TryCover(int requestBytes)
    {
        _share ??= new LargeInputQueue.Share();
        var missing = requestBytes - OrdinaryBytes - _share.Bytes;
        IsWaiting = missing > 0 && !large!.TryGrow(_share, Math.Max(missing, StepBytes));
        return !IsWaiting;
    }

    private bool IsLarge(int requestBytes) => requestBytes > OrdinaryBytes && large is not null;

    private int BudgetPartOf(int requestBytes) => IsLarge(requestBytes) ? OrdinaryBytes : requestBytes;
}
