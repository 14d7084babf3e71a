using System.IO.Pipelines;

namespace AkkaKv.Node;

internal sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;
