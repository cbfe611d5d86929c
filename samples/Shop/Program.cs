// A web shop with grains of its own, which keeps the stock and the orders of each tenant in OrleansKv.
//   ./kv up --detach
//   dotnet run --project samples/Shop
//   curl -d '' 'localhost:5000/north/products/tea/deliveries?count=10'
//   curl -X PUT 'localhost:5000/north/products/tea/orders/1001?count=3'
//   curl localhost:5000/north/products/tea
await Shop.ShopApp.Build(args).RunAsync();
