using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>A local AkkaKv cluster, which <c>akkakv dev</c> runs. Each node has an HTTP endpoint: <c>n1</c>, <c>n2</c> and so on.</summary>
public sealed class AkkaKvResource : ExecutableResource, IResourceWithConnectionString
{
    internal AkkaKvResource(string name, string workingDirectory)
        : base(name, "akkakv", workingDirectory)
    {
    }

    /// <summary>The HTTP addresses of all nodes, separated by commas, as <c>AddAkkaKvClient</c> reads them.</summary>
    public ReferenceExpression ConnectionStringExpression { get; internal set; } = ReferenceExpression.Empty;

    /// <summary>The directory that keeps the data between runs; null for a temporary one.</summary>
    internal string? DataDirectory { get; set; }
}
