using Microsoft.Extensions.Hosting;

namespace AkkaKv.Protocol;

/// <summary>Declares once. The host does not start until that has succeeded.</summary>
internal sealed class DeclarationService(IAkkaKvClient client, AkkaKvDeclarations declarations, AkkaKvDeclarationOptions? options)
    : IHostedService
{
    private readonly TaskCompletionSource _succeeded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public IAkkaKvClient Client => client;

    /// <summary>Never completes after a failure, which stops the host.</summary>
    public Task Succeeded => _succeeded.Task;

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await client.DeclareAsync(declarations, options, cancellationToken).ConfigureAwait(false);
        _succeeded.TrySetResult();
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
