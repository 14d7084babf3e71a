namespace AkkaKv.Storage;

/// <summary>Stops compressing a table's blocks after a series of failures, except for samples that detect when the data changes.</summary>
internal struct CompressionBackoff
{
    public const int Failures = 16;
    public const int SampleInterval = 32;

    private int _uncompressedBlocks;

    public readonly bool ShouldTry => _uncompressedBlocks < Failures || _uncompressedBlocks % SampleInterval == 0;

    public void Record(bool isCompressed) => _uncompressedBlocks = isCompressed ? 0 : _uncompressedBlocks + 1;
}
