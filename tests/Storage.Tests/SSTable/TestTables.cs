namespace AkkaKv.Storage.Tests;

internal static class TestTables
{
    public static Table Open(IFileSystem files, TableInfo info, StorageOptions? options = null) =>
        Table.Open(files, Rows.Directory, info, new TableCache(StorageCache.For(options ?? new StorageOptions { BlockCacheBytes = 0 })));
}
