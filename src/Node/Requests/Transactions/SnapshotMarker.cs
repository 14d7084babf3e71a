using AkkaKv.Protocol;

namespace AkkaKv.Node;

/// <summary>Reads <see cref="TransactionKeys.Snapshot"/>. Every writing attempt does so, so a loop's attempts share their reads.</summary>
internal sealed class SnapshotMarker(TransactionEnvironment environment, StepSender steps)
{
    private List<TaskCompletionSource<ClientReply>> _waiting = [];
    private bool _isReading;

    /// <summary>The snapshot in the latest response; 0 for none.</summary>
    public ulong LastSeen { get; private set; }

    /// <summary>Returns the response to a read that began after this call.</summary>
    public Task<ClientReply> ReadAsync()
    {
        var reader = new TaskCompletionSource<ClientReply>();
        _waiting.Add(reader);
        if (!_isReading) environment.Detach(ServeAsync());
        return reader.Task;
    }

    private async Task ServeAsync()
    {
        _isReading = true;
        while (_waiting.Count > 0)
        {
            var readers = _waiting;
            _waiting = [];
            var reply = await steps.SendAsync(new ReadKey(TransactionKeys.Snapshot), environment.DefaultDeadline).ConfigureAwait(false);
            if (reply is KeyRead read) LastSeen = TransactionKeys.SnapshotOf(read.Value);
            foreach (var reader in readers) reader.SetResult(reply);
        }

        _isReading = false;
    }
}
